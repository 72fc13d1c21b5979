// Stands in for a program in a host's image. Away from a lab host, it creates the empty file MARKER if it can, and fails if it
// has the variable CANARY or can connect to the socket MARKER.socket or the member on h1.
// Otherwise it becomes the program REAL, which it contains.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/un.h>
#include <unistd.h>

__asm__(".section .rodata\n.globl real, real_end\nreal: .incbin \"" REAL "\"\nreal_end:\n.text");
extern const char real[], real_end[];

static int reaches_member(void) {
  struct sockaddr_in member = {.sin_family = AF_INET, .sin_port = htons(2379), .sin_addr.s_addr = inet_addr("10.77.0.11")};
  return connect(socket(AF_INET, SOCK_STREAM, 0), (struct sockaddr *)&member, sizeof member) == 0;
}

// The test's own socket stands in for that of an SSH agent.
static int reaches_agent(void) {
  struct sockaddr_un agent = {.sun_family = AF_UNIX, .sun_path = MARKER ".socket"};
  return connect(socket(AF_UNIX, SOCK_STREAM, 0), (struct sockaddr *)&agent, sizeof agent) == 0;
}

int main(int count, char **arguments) {
  if (access("/etc/lab-host", F_OK) != 0) {
    open(MARKER, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (getenv("CANARY")) {
      fputs("witness: it has the environment\n", stderr);
      return 1;
    }
    if (reaches_agent()) {
      fputs("witness: it has the sockets\n", stderr);
      return 1;
    }
    if (reaches_member()) {
      fputs("witness: it has the network\n", stderr);
      return 1;
    }
  }
  int program = memfd_create("real", MFD_CLOEXEC);
  if (write(program, real, real_end - real) == real_end - real) fexecve(program, arguments, environ);
  perror("witness");
  return 1;
}
