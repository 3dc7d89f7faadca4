// franz-go against a live node.
//
//	create  BOOTSTRAP TOPIC,TOPIC... PARTITIONS COUNT LINES       makes topics for a stream
//	produce BOOTSTRAP TOPIC,TOPIC... PARTITIONS COUNT LINES CODEC,CODEC...
//	verify  BOOTSTRAP TOPIC,TOPIC... PARTITIONS COUNT LINES       compares record by record
//	ends    BOOTSTRAP TOPIC,TOPIC... PARTITIONS COUNT LINES       compares offsets only
//	kcat    produce | verify ...                                  the same two with kcat, one topic
//
// A producer sends the second half of its records only after its standard input has ended.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Println("FAIL", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: see the head of main.go")
	}
	command := args[0]
	if command == "kcat" {
		args = args[1:]
		command += " " + args[0]
	}
	codecs := ""
	if args[0] == "produce" {
		if len(args) != 7 {
			return errors.New("produce wants codecs")
		}
		codecs = args[6]
		args = args[:6]
	}
	s, err := newStream(args[1:])
	if err != nil {
		return err
	}
	switch command {
	case "create":
		return s.create()
	case "produce":
		return s.produce(strings.Split(codecs, ","))
	case "verify":
		return s.verify()
	case "ends":
		return s.ends()
	case "kcat produce":
		return s.kcatProduce(codecs)
	case "kcat verify":
		return s.kcatVerify()
	}
	return fmt.Errorf("unknown command %s", command)
}
