package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// PollTime of a look for news.
	PollTime = 200 * time.Millisecond
	// SessionTime, after which a silent member is left out.
	SessionTime = 10 * time.Second
	// HeartbeatTime between a member's signs of life.
	HeartbeatTime = 500 * time.Millisecond

	inboxRecords = 1 << 16 // more than any test writes
)

// Place is a partition of a topic.
type Place struct {
	Topic     string
	Partition int32
}

// Consumed is what a member got.
type Consumed struct {
	Place
	Offset int64
	Value  []byte
}

// Member is one consumer of a group.
type Member interface {
	Assigned(ctx context.Context) ([]Place, error)
	// Commit takes the next offset of each partition.
	Commit(ctx context.Context, next map[Place]int64) error
	Leave() error
}

// Groups is what a library does with groups.
type Groups interface {
	// Subscribe delivers until the member leaves.
	Subscribe(command Command, deliver func(Consumed)) (Member, error)
	// Groups and their states, nil where the library doesn't tell them.
	Groups(ctx context.Context) (map[string]*string, error)
	DescribeGroup(ctx context.Context, group string) (state string, members int, err error)
	Committed(ctx context.Context, group string) (map[Place]int64, error)
	AlterCommitted(ctx context.Context, group string, place Place, offset int64) error
	DeleteCommitted(ctx context.Context, group string, place Place) error
	DeleteGroup(ctx context.Context, group string) error
}

type member struct {
	Member
	inbox chan Consumed
	next  map[Place]int64
}

// The members of this program, by name.
type members map[string]*member

func (m members) subscribe(groups Groups, command Command) error {
	inbox := make(chan Consumed, inboxRecords)
	joined, err := groups.Subscribe(command, func(record Consumed) {
		inbox <- record
		if command.Rate > 0 {
			time.Sleep(time.Second / time.Duration(command.Rate))
		}
	})
	if err == nil {
		m[command.Member] = &member{joined, inbox, map[Place]int64{}}
	}
	return err
}

func (m *member) assigned(ctx context.Context) (any, error) {
	time.Sleep(PollTime) // it runs by itself
	places, err := m.Assigned(ctx)
	slices.SortFunc(places, func(a, b Place) int {
		if a.Topic != b.Topic {
			return strings.Compare(a.Topic, b.Topic)
		}
		return int(a.Partition - b.Partition)
	})
	answer := [][2]any{}
	for _, place := range places {
		answer = append(answer, [2]any{place.Topic, place.Partition})
	}
	return answer, err
}

func (m *member) consume(ctx context.Context, count int) (any, error) {
	answer := [][3]any{}
	for len(answer) < count {
		select {
		case record := <-m.inbox:
			m.next[record.Place] = record.Offset + 1
			answer = append(answer, [3]any{record.Partition, record.Offset, Hex(record.Value)})
		case <-ctx.Done():
			return nil, fmt.Errorf("only %d of %d records came", len(answer), count)
		}
	}
	return answer, nil
}

func (m members) run(ctx context.Context, groups Groups, command Command) (any, error) {
	if command.Do == "subscribe" {
		return nil, m.subscribe(groups, command)
	}
	one := m[command.Member]
	if one == nil {
		return nil, fmt.Errorf("no member %s", command.Member)
	}
	switch command.Do {
	case "assigned":
		return one.assigned(ctx)
	case "consume":
		return one.consume(ctx, command.Count)
	case "commit":
		return nil, one.Commit(ctx, one.next)
	default:
		delete(m, command.Member)
		return nil, one.Leave()
	}
}

func administer(ctx context.Context, groups Groups, command Command) (any, error) {
	place := Place{command.Topic, command.Partition}
	switch command.Do {
	case "groups":
		return groups.Groups(ctx)
	case "describe_group":
		state, count, err := groups.DescribeGroup(ctx, command.Group)
		return map[string]any{"state": state, "members": count}, err
	case "committed":
		offsets, err := groups.Committed(ctx, command.Group)
		answer := map[string]int64{}
		for place, offset := range offsets {
			answer[fmt.Sprintf("%s-%d", place.Topic, place.Partition)] = offset
		}
		return answer, err
	case "alter_committed":
		return nil, groups.AlterCommitted(ctx, command.Group, place, command.Offset)
	case "delete_committed":
		return nil, groups.DeleteCommitted(ctx, command.Group, place)
	case "delete_group":
		return nil, groups.DeleteGroup(ctx, command.Group)
	}
	return nil, fmt.Errorf("no such command: %s", command.Do)
}
