// This program tries the Go library that its argument names. It prints nothing unless the library fails.
package main

import (
	"log"
	"os"
	"strings"
)

func main() {
	programs := map[string]func(){"rueidis": tryRueidis, "centrifuge": tryCentrifuge}
	if len(os.Args) != 2 || programs[os.Args[1]] == nil {
		log.Fatal("usage: libraries rueidis|centrifuge")
	}
	programs[os.Args[1]]()
}

// addresses returns the host:port pairs in an environment variable.
func addresses(variable string) []string {
	return strings.Split(strings.ReplaceAll(os.Getenv(variable), "redis://", ""), ",")
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
