// Package driver is a client as a program: one JSON command a line in, one JSON answer a line out, as drivers/driver.py says.
package driver

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"os"
	"runtime/debug"
	"strings"
	"time"
)

// Patience is for what must happen; it is never waited out when it does.
const Patience = 60 * time.Second

const longestLine = 64 << 20

// Record is one record in both directions; bytes are hexadecimal, nil is null.
type Record struct {
	Key       *string      `json:"key"`
	Value     *string      `json:"value"`
	Timestamp *int64       `json:"timestamp"`
	Headers   [][2]*string `json:"headers"`
	Offset    *int64       `json:"offset"`
}

// Command is what a test asks for.
type Command struct {
	Do          string             `json:"do"`
	Topic       string             `json:"topic"`
	Partition   int32              `json:"partition"`
	Partitions  int32              `json:"partitions"`
	Records     []Record           `json:"records"`
	Acks        string             `json:"acks"`
	Codec       string             `json:"codec"`
	Idempotent  bool               `json:"idempotent"`
	Count       int                `json:"count"`
	Before      int64              `json:"before"`
	Changes     map[string]*string `json:"changes"`
	Member      string             `json:"member"`
	Group       string             `json:"group"`
	Topics      []string           `json:"topics"`
	Instance    string             `json:"instance"`
	Cooperative bool               `json:"cooperative"`
	Rate        int                `json:"rate"` // records per second that a member handles; 0 is unlimited
	Offset      int64              `json:"offset"`
	Start       struct {
		Tail      *int64 `json:"tail"`
		Offset    *int64 `json:"offset"`
		Timestamp *int64 `json:"timestamp"`
	} `json:"start"`
}

// Client is one library behind the commands. An error is the answer to its command.
type Client interface {
	Create(ctx context.Context, topic string, partitions int32) error
	Delete(ctx context.Context, topic string) error
	PartitionsOf(ctx context.Context, topic string) ([]int32, error)
	Configs(ctx context.Context, topic string) (map[string]*string, error)
	// AlterConfigs sets, or where the value is nil deletes.
	AlterConfigs(ctx context.Context, topic string, changes map[string]*string) error
	// DeleteRecords tells the first offset that is left.
	DeleteRecords(ctx context.Context, topic string, partition int32, before int64) (int64, error)
	// Produce tells the offsets, or nil with acks=0.
	Produce(ctx context.Context, command Command) ([]int64, error)
	Read(ctx context.Context, command Command) ([]Record, error)
	Groups
}

// Bytes of a text in hexadecimal; nil of nil.
func Bytes(text *string) []byte {
	if text == nil {
		return nil
	}
	data, err := hex.DecodeString(*text)
	if err != nil {
		panic(err) // the test's own text
	}
	if data == nil {
		data = []byte{}
	}
	return data
}

// Hex is the other way.
func Hex(data []byte) *string {
	if data == nil {
		return nil
	}
	text := hex.EncodeToString(data)
	return &text
}

// Serve answers until its input ends.
func Serve(client Client, version string, cannot ...string) {
	answers := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // whatever a library prints
	commands := bufio.NewScanner(os.Stdin)
	commands.Buffer(nil, longestLine)
	present := members{}
	for commands.Scan() {
		var command Command
		answer := map[string]any{}
		err := json.Unmarshal(commands.Bytes(), &command)
		if err == nil && command.Do == "hello" {
			answer["ok"] = map[string]any{"version": version, "cannot": append([]string{}, cannot...)}
		} else if err == nil {
			answer["ok"], err = run(client, present, command)
		}
		if err != nil {
			answer = map[string]any{"error": err.Error()}
		}
		if err := answers.Encode(answer); err != nil {
			os.Exit(1)
		}
	}
}

func run(client Client, present members, command Command) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	switch command.Do {
	case "create":
		return nil, client.Create(ctx, command.Topic, command.Partitions)
	case "delete":
		return nil, client.Delete(ctx, command.Topic)
	case "partitions_of":
		return client.PartitionsOf(ctx, command.Topic)
	case "configs":
		return client.Configs(ctx, command.Topic)
	case "alter_configs":
		return nil, client.AlterConfigs(ctx, command.Topic, command.Changes)
	case "delete_records":
		return client.DeleteRecords(ctx, command.Topic, command.Partition, command.Before)
	case "produce":
		offsets, err := client.Produce(ctx, command)
		return map[string]any{"offsets": offsets}, err
	case "read":
		records, err := client.Read(ctx, command)
		return map[string]any{"records": records}, err
	case "subscribe", "assigned", "consume", "commit", "leave":
		return present.run(ctx, client, command)
	}
	return administer(ctx, client, command)
}

// VersionOf tells which version of a module this program was built with.
func VersionOf(module string) string {
	built, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	for _, dependency := range built.Deps {
		if dependency.Path == module {
			return strings.TrimPrefix(dependency.Version, "v")
		}
	}
	return "unknown"
}
