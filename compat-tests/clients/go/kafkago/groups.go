package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"braid/clients/driver"

	"github.com/segmentio/kafka-go"
)

type member struct {
	client *client
	name   string
	group  string
	reader *kafka.Reader
	stop   context.CancelFunc
	ended  sync.WaitGroup
}

func (c *client) Subscribe(command driver.Command, deliver func(driver.Consumed)) (driver.Member, error) {
	maxWait := 20 * time.Millisecond
	if command.Rate > 0 {
		maxWait = 0 // the library's default, because the wait is also its deadline for a response
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{c.server}, GroupID: command.Group, GroupTopics: command.Topics,
		Dialer: &kafka.Dialer{ClientID: command.Member, Timeout: driver.SessionTime}, StartOffset: kafka.FirstOffset, MaxWait: maxWait,
		SessionTimeout: driver.SessionTime, HeartbeatInterval: driver.HeartbeatTime, JoinGroupBackoff: driver.PollTime})
	running, stop := context.WithCancel(context.Background())
	joined := &member{client: c, name: command.Member, group: command.Group, reader: reader, stop: stop}
	joined.ended.Go(func() {
		for running.Err() == nil {
			message, err := reader.FetchMessage(running)
			if err != nil {
				fmt.Println("nothing came:", err)
				continue
			}
			deliver(driver.Consumed{Place: driver.Place{Topic: message.Topic, Partition: int32(message.Partition)}, Offset: message.Offset,
				Value: message.Value})
		}
	})
	return joined, nil
}

// Assigned asks the group: the library keeps its partitions to itself.
func (m *member) Assigned(ctx context.Context) ([]driver.Place, error) {
	described, err := m.client.describe(ctx, m.group)
	if err != nil {
		return nil, err
	}
	var places []driver.Place
	for _, one := range described.Members {
		for _, topic := range one.MemberAssignments.Topics {
			for _, partition := range topic.Partitions {
				if one.ClientID == m.name {
					places = append(places, driver.Place{Topic: topic.Topic, Partition: int32(partition)})
				}
			}
		}
	}
	return places, nil
}

// Commit tries again: one that falls between two generations, as while the broker starts, is refused.
func (m *member) Commit(ctx context.Context, next map[driver.Place]int64) error {
	var consumed []kafka.Message
	for place, offset := range next {
		consumed = append(consumed, kafka.Message{Topic: place.Topic, Partition: int(place.Partition), Offset: offset - 1})
	}
	for {
		err := m.reader.CommitMessages(ctx, consumed...)
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(driver.PollTime)
	}
}

func (m *member) Leave() error {
	m.stop()
	m.ended.Wait()
	return m.reader.Close()
}

func (c *client) describe(ctx context.Context, group string) (kafka.DescribeGroupsResponseGroup, error) {
	answer, err := c.admin.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return kafka.DescribeGroupsResponseGroup{}, err
	}
	return answer.Groups[0], answer.Groups[0].Error
}

func (c *client) Groups(ctx context.Context) (map[string]*string, error) {
	answer, err := c.admin.ListGroups(ctx, &kafka.ListGroupsRequest{})
	if err != nil {
		return nil, err
	}
	states := map[string]*string{}
	for _, group := range answer.Groups {
		states[group.GroupID] = nil
	}
	return states, answer.Error
}

func (c *client) DescribeGroup(ctx context.Context, group string) (string, int, error) {
	described, err := c.describe(ctx, group)
	return described.GroupState, len(described.Members), err
}

// Committed asks for every partition of every topic: this library names them.
func (c *client) Committed(ctx context.Context, group string) (map[driver.Place]int64, error) {
	known, err := c.admin.Metadata(ctx, &kafka.MetadataRequest{})
	if err != nil {
		return nil, err
	}
	wanted := map[string][]int{}
	for _, topic := range known.Topics {
		for _, partition := range topic.Partitions {
			wanted[topic.Name] = append(wanted[topic.Name], partition.ID)
		}
	}
	answer, err := c.admin.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: group, Topics: wanted})
	if err != nil {
		return nil, err
	}
	offsets := map[driver.Place]int64{}
	for topic, partitions := range answer.Topics {
		for _, one := range partitions {
			if one.CommittedOffset >= 0 {
				offsets[driver.Place{Topic: topic, Partition: int32(one.Partition)}] = one.CommittedOffset
			}
		}
	}
	return offsets, answer.Error
}

func (c *client) AlterCommitted(ctx context.Context, group string, place driver.Place, offset int64) error {
	answer, err := c.admin.OffsetCommit(ctx, &kafka.OffsetCommitRequest{GroupID: group, GenerationID: -1,
		Topics: map[string][]kafka.OffsetCommit{place.Topic: {{Partition: int(place.Partition), Offset: offset}}}})
	if err != nil {
		return err
	}
	return answer.Topics[place.Topic][0].Error
}

func (c *client) DeleteCommitted(ctx context.Context, group string, place driver.Place) error {
	answer, err := c.admin.OffsetDelete(ctx, &kafka.OffsetDeleteRequest{GroupID: group, Topics: map[string][]int{place.Topic: {int(place.Partition)}}})
	if err != nil {
		return err
	}
	return errors.Join(answer.Error, answer.Topics[place.Topic][0].Error)
}

func (c *client) DeleteGroup(ctx context.Context, group string) error {
	answer, err := c.admin.DeleteGroups(ctx, &kafka.DeleteGroupsRequest{GroupIDs: []string{group}})
	if err != nil {
		return err
	}
	return answer.Errors[group]
}
