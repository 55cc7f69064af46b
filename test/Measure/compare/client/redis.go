package main

import (
	"bufio"
	"fmt"
	"math/rand"
	"net"
	"strconv"
	"time"
)

// An account that is not there has 1000.
const transferScript = `if (redis.call('GET', KEYS[1]) or 0) + 1000 < tonumber(ARGV[1]) then return 0 end
redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])`

// redisClient is one connection with one operation at a time. A write and its WAIT leave together.
type redisClient struct {
	connection net.Conn
	*bufio.ReadWriter
}

func dialRedis(address string) redisClient {
	connection, err := net.DialTimeout("tcp", address, 5*time.Second)
	orExit(err)
	reader := bufio.NewReaderSize(connection, 64<<10)
	return redisClient{connection, bufio.NewReadWriter(reader, bufio.NewWriter(connection))}
}

func (client redisClient) operate(work string, keys int, value string, random *rand.Rand) bool {
	orExit(client.connection.SetDeadline(time.Now().Add(15 * time.Second)))
	switch work {
	case "get":
		client.send("GET", keyOf(keys, random))
		return client.receive() == len(value)
	case "scan":
		words := []string{"MGET"}
		for next := random.Intn(keys - 101); len(words) <= 100; next++ {
			words = append(words, name(next))
		}
		client.send(words...)
		return client.receive() == 100*len(value)
	case "put":
		client.send("SET", keyOf(keys, random), value)
	case "transfer":
		from, to := "a"+keyOf(keys, random), "a"+keyOf(keys, random)
		client.send("EVAL", transferScript, "2", from, to, strconv.Itoa(1+random.Intn(9)))
	default:
		return unknown(work)
	}
	client.send("WAIT", "1", "0")
	client.receive()
	return client.receive() >= 1
}

func (client redisClient) send(words ...string) {
	fmt.Fprintf(client, "*%d\r\n", len(words))
	for _, word := range words {
		fmt.Fprintf(client, "$%d\r\n%s\r\n", len(word), word)
	}
}

// receive returns an integer, or the length of the strings of an answer. An error ends the program.
func (client redisClient) receive() int {
	orExit(client.Flush())
	line, err := client.ReadSlice('\n')
	orExit(err)
	number, _ := strconv.Atoi(string(line[1 : len(line)-2]))
	switch {
	case line[0] == '-':
		orExit(fmt.Errorf("redis: %s", line))
	case line[0] == '$' && number >= 0:
		_, err = client.Discard(number + 2)
		orExit(err)
	case line[0] == '*':
		sum := 0
		for ; number > 0; number-- {
			sum += client.receive()
		}
		return sum
	}
	return number
}
