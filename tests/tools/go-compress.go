// Writes FILE.zlib and FILE.Z with the packages and parameters of etcd-backup-restore: go run go-compress.go FILE
package main

import (
	"bytes"
	"compress/lzw"
	"compress/zlib"
	"io"
	"log"
	"os"
)

func main() {
	path := os.Args[1]
	content, err := os.ReadFile(path)
	check(err)
	var asZlib, asLzw bytes.Buffer
	for _, writer := range []io.WriteCloser{zlib.NewWriter(&asZlib), lzw.NewWriter(&asLzw, lzw.LSB, 8)} {
		_, err = writer.Write(content)
		check(err)
		check(writer.Close())
	}
	check(os.WriteFile(path+".zlib", asZlib.Bytes(), 0o600))
	check(os.WriteFile(path+".Z", asLzw.Bytes(), 0o600))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
