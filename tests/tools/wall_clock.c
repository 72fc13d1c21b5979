/* An LD_PRELOAD library that makes the wall clock jump. The number of seconds in
   the file named by JUMPS is added to CLOCK_REALTIME, and to no other clock. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
  int status = (int)syscall(SYS_clock_gettime, clock, now);
  const char *path = getenv("JUMPS");
  if (status == 0 && clock == CLOCK_REALTIME && path != NULL) {
    FILE *file = fopen(path, "re");
    long seconds = 0;
    if (file != NULL) {
      if (fscanf(file, "%ld", &seconds) == 1) now->tv_sec += seconds;
      fclose(file);
    }
  }
  return status;
}
