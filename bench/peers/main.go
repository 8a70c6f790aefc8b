// Measures proposals per second from Go, for libcluster and its peers: three replica processes over
// loopback with real syncs, and goroutines in the leader's process that each wait for their result.
// The state is a counter. Prints one JSON line for each number of callers.
package main

import (
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	replicas = 3
	timeout  = 10 * time.Second
)

type replica interface {
	isLeader() bool
	propose(command []byte) error // Returns once this replica has applied the command.
}

// Each opens the member with this index in addresses.
var systems = map[string]func(index int, addresses []string, directory string) (replica, error){
	"go": openCluster, "hashicorp": openHashicorp, "dragonboat": openDragonboat,
}

var (
	system    = flag.String("system", "go", "go (libcluster), hashicorp or dragonboat")
	directory = flag.String("dir", os.TempDir(), "a directory on the disk to measure")
	duration  = flag.Duration("duration", time.Second, "the length of each load")
	member    = flag.Int("member", -1, "internal: run this member; the arguments are the addresses")
)

type counter struct{ count uint64 }

func (c *counter) bytes() []byte { return binary.LittleEndian.AppendUint64(nil, c.count) }

func (c *counter) add() []byte {
	c.count++
	return c.bytes()
}

func (c *counter) read(from io.Reader) error { return binary.Read(from, binary.LittleEndian, &c.count) }

func main() {
	flag.Parse()
	if systems[*system] == nil {
		log.Fatalf("unknown system %q; use go, hashicorp or dragonboat", *system)
	}
	run := runMembers
	if *member >= 0 {
		run = runMember
	}
	if err := run(); err != nil {
		log.Fatalf("%s: %v", *system, err)
	}
}

// runMembers starts the members, and waits for the one that became the leader and ran the loads.
func runMembers() error {
	root, err := os.MkdirTemp(*directory, "peers")
	if err != nil {
		return err
	}
	defer os.RemoveAll(root)
	addresses, err := freeAddresses()
	if err != nil {
		return err
	}
	ended := make(chan error, replicas)
	for index := 0; index < replicas; index++ {
		child := exec.Command(os.Args[0], "-system", *system, "-dir", root,
			"-duration", duration.String(), "-member", strconv.Itoa(index), strings.Join(addresses, ","))
		child.Stdout, child.Stderr = os.Stdout, os.Stderr
		input, err := child.StdinPipe()
		if err != nil {
			return err
		}
		if err := child.Start(); err != nil {
			return err
		}
		done := make(chan struct{})
		go func() { ended <- child.Wait(); close(done) }()
		defer func() { input.Close(); <-done }()
	}
	return <-ended
}

func freeAddresses() ([]string, error) {
	var addresses []string
	for len(addresses) < replicas {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}

func numbered(addresses []string) map[uint64]string {
	members := map[uint64]string{}
	for i, address := range addresses {
		members[uint64(i+1)] = address
	}
	return members
}

func runMember() error {
	go func() { // A member ends with its parent.
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	own := filepath.Join(*directory, strconv.Itoa(*member))
	if err := os.Mkdir(own, 0o700); err != nil {
		return err
	}
	opened, err := systems[*system](*member, strings.Split(flag.Arg(0), ","), own)
	if err != nil {
		return err
	}
	for !opened.isLeader() {
		time.Sleep(100 * time.Millisecond)
	}
	for _, callers := range []int{1, 16, 256} {
		if err := load(opened, callers); err != nil {
			return fmt.Errorf("%d callers: %w", callers, err)
		}
	}
	return nil
}
