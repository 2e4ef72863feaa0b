#pragma once

#include <string>
#include <vector>

#include "broker/client/topics.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct CreateTopicOptions {
  client::NewTopic topic;  // without its name
  bool if_not_exists = false;
};
std::vector<Outcome<>> run_topic_create(ClientSession& session, const CreateTopicOptions& options, client::Names names);

struct ListTopicsOptions {
  std::vector<std::string> patterns;  // a topic must match one, if there are any
  bool is_regex = false;              // otherwise they are the shell's wildcards
  bool internal = false;
};
Outcome<> validate_topic_list(const ListTopicsOptions& options);
/// A terminal gets a table, and a pipe only the names.
Outcome<> run_topic_list(ClientSession& session, const ListTopicsOptions& options);

struct DescribeTopicOptions {
  bool all_configs = false;
};
std::vector<Outcome<>> run_topic_describe(ClientSession& session, const DescribeTopicOptions& options,
                                          client::Names names);

struct AlterTopicOptions {
  client::TopicChange change;
};
std::vector<Outcome<>> run_topic_alter(ClientSession& session, const AlterTopicOptions& options, client::Names names);

struct DeleteTopicsOptions {
  std::vector<std::string> topics;
  bool if_exists = false;
};
Outcome<> run_topic_delete(ClientSession& session, const DeleteTopicsOptions& options);

}  // namespace braid::broker
