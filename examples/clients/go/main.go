// Counter increments each key on standard input with go-redis, and prints the count or the error.
//
//	go run . sentinel|cluster|url default|recommended
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func recommended() *redis.UniversalOptions {
	return &redis.UniversalOptions{
		// Dialing includes asking the Sentinels, so it has to outlast a hung one.
		DialTimeout:   3 * time.Second,
		DialerRetries: 1,
		ReadTimeout:   time.Second,
		MaxRetries:    -1, // 0 would mean the default, 3
		// With Cluster, a timeout can still apply a write twice, unless you add MaxRedirects: -1.
	}
}

func connect(deployment string, options *redis.UniversalOptions) redis.UniversalClient {
	switch deployment {
	case "sentinel":
		options.Addrs = strings.Split(os.Getenv("REDIS_SENTINELS"), ",")
		options.MasterName = os.Getenv("REDIS_SERVICE")
		return redis.NewFailoverClient(options.Failover())
	case "cluster":
		options.Addrs = strings.Split(os.Getenv("REDIS_NODES"), ",")
		cluster := options.Cluster()
		if os.Args[2] == "recommended" {
			cluster.ClusterStateReloadInterval = 2 * time.Second
		}
		return redis.NewClusterClient(cluster)
	default:
		options.Addrs = []string{os.Getenv("REDIS_HOST") + ":" + os.Getenv("REDIS_PORT")}
		return redis.NewClient(options.Simple())
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: counter sentinel|cluster|url default|recommended")
	}
	options := &redis.UniversalOptions{}
	if os.Args[2] == "recommended" {
		options = recommended()
	}
	client := connect(os.Args[1], options)
	for keys := bufio.NewScanner(os.Stdin); keys.Scan(); {
		if count, err := client.Incr(context.Background(), keys.Text()).Result(); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println(count)
		}
	}
}
