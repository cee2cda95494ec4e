// Command build prints the file of a program that the tests share, and first
// builds the program unless the file is current. The Makefile uses it.
//
//	go run ./internal/dev/testproc/build examples/standalone
package main

import (
	"fmt"
	"log"
	"os"

	"example.com/chat/internal/dev/testproc"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("want one package, such as examples/standalone")
	}

	file, err := testproc.Build(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(file)
}
