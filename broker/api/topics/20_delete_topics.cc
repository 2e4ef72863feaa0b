// DeleteTopics, key 20, versions 1-6: for good, whatever is stored.
//
// - Up to 5 by name, from 6 on by name or id; both at once, or neither: INVALID_REQUEST for that one.
// - A topic that is named twice stays, and is answered once: INVALID_REQUEST.
// - delete.topic.enable=false: TOPIC_DELETION_DISABLED for each (INVALID_REQUEST before version 3).
// - Unknown: UNKNOWN_TOPIC_OR_PARTITION by name, UNKNOWN_TOPIC_ID by id. The answer has name and id where they are
//   known.
// - An internal topic: INVALID_TOPIC_EXCEPTION. Offsets that groups committed for a topic go with it.
// - Views and schedule topics: see plan_topic_removal(). A success that affects some has a message that says so.
// - Answered when the removal is durable; produces, and fetches that wait, get an error from then on.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/response_deadline.h"
#include "broker/api/throttling.h"
#include "broker/runtime/request_hash.h"
#include "broker/runtime/together.h"
#include "protocol/messages/20_delete_topics.h"

namespace braid::broker {
namespace {

using protocol::DeleteTopicsRequest;
using protocol::DeleteTopicsResponse;
using protocol::ErrorCode;

namespace delete_topics_api {

using TopicResult = DeleteTopicsResponse::DeletableTopicResult;

constexpr std::int16_t kDeletionDisabledFrom = 3;

/// Views go first and schedule topics next, so that one request can delete them with the topics that they name.
int deletion_rank(const TopicImage* topic) {
  if (topic != nullptr && topic->settings->view) return 0;
  return topic != nullptr && topic->settings->schedule ? 1 : 2;
}

/// A topic that is to go, by its name or its id; or why it doesn't.
struct Wish {
  std::optional<std::string_view> name;
  protocol::Uuid id;
  std::string_view objection;
  int rank = deletion_rank(nullptr);
};

/// One for each topic: what is named twice, be it once by its id, is refused, once.
class Wishes {
 public:
  explicit Wishes(const MetadataImage& image) : image_(image) {}

  void add(std::optional<std::string_view> name, protocol::Uuid id) {
    if (name.has_value() != id.unset()) {
      all_.push_back({name, id, "Specify either the topic name or the topic ID."});
      return;
    }
    const TopicImage* const topic = name ? image_.find(*name) : image_.find(id);
    const Key key = topic == nullptr ? Key(name.value_or(""), id) : Key("", topic->id);
    const auto [place, is_new] = places_.emplace(key, all_.size());
    if (is_new) {
      all_.push_back({name, id, {}, deletion_rank(topic)});
      return;
    }
    Wish& first = all_[place->second];
    if (!first.name) first.name = name;
    if (first.id.unset()) first.id = id;
    first.objection = "The request lists this topic more than once.";
  }

  const std::vector<Wish>& all() const { return all_; }

 private:
  using Key = std::pair<std::string_view, protocol::Uuid>;  // of what is there the id alone

  const MetadataImage& image_;
  std::vector<Wish> all_;
  RequestMap<Key, std::size_t> places_;
};

void refuse(TopicResult& outcome, ErrorCode error, std::string_view message) {
  outcome.error_code = error;
  outcome.error_message = message;
}

/// Without Describe, the client learns neither whether a name exists nor which name an id has.
bool authorize(const Permissions& permissions, const TopicImage* topic, protocol::Arena& arena, TopicResult& outcome) {
  if (permissions.allows(AclOperation::kDelete, kClusterResource)) return true;
  if (topic == nullptr)
    return !outcome.name || permissions.authorize(AclOperation::kDescribe, topic_resource(*outcome.name));
  const bool may_describe = permissions.allows(AclOperation::kDescribe, topic_resource(topic->name));
  if (may_describe) outcome.name = arena.copy(topic->name);
  return permissions.authorize(AclOperation::kDelete, topic_resource(topic->name)) &&
         permissions.authorize(AclOperation::kDescribe, topic_resource(topic->name));
}

/// `outcome` names the topic as it was asked for.
boost::asio::awaitable<void> remove(Node& node, const Permissions& permissions, const MutationThrottle& throttle,
                                    const Wish& wish, protocol::Arena& arena, TopicResult& outcome) {
  if (!wish.objection.empty()) {
    refuse(outcome, ErrorCode::kInvalidRequest, wish.objection);
    co_return;
  }
  const auto image = node.metadata.image();
  const TopicImage* topic = wish.name ? image->find(*wish.name) : image->find(wish.id);
  if (!authorize(permissions, topic, arena, outcome))
    co_return refuse(outcome, ErrorCode::kTopicAuthorizationFailed, kTopicDenied);
  if (topic == nullptr) {
    refuse(outcome, wish.name ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kUnknownTopicId,
           "This server does not host this topic.");
    co_return;
  }
  outcome.name = arena.copy(topic->name);
  outcome.topic_id = topic->id;
  if (is_internal_topic(topic->name)) {
    refuse(outcome, ErrorCode::kInvalidTopicException, "An internal topic cannot be deleted.");
    co_return;
  }
  if (!throttle.admit(topic->partition_count))
    co_return refuse(outcome, ErrorCode::kThrottlingQuotaExceeded, MutationThrottle::kExceeded);
  const TopicOutcome removed = co_await node.topics.remove(topic->id, permissions);
  if (removed.ok()) {
    if (!removed.message.empty()) outcome.error_message = arena.copy(removed.message);
    co_return;
  }
  throttle.refund(topic->partition_count);
  refuse(outcome, removed.error, arena.copy(removed.message));
}

void reply_timed_out(KeptRequest<DeleteTopicsRequest>& request) {
  std::vector<TopicResult> results;
  const auto add = [&](std::optional<std::string_view> name, protocol::Uuid id) {
    TopicResult& result = results.emplace_back();
    result.name = name;
    result.topic_id = id;
    refuse(result, ErrorCode::kRequestTimedOut, kRequestTimedOutMessage);
  };
  for (const auto& topic : request.message.topics) add(topic.name, topic.topic_id);
  for (const std::string_view name : request.message.topic_names) add(name, {});
  DeleteTopicsResponse response;
  response.responses = results;
  request.reply(response);
}

boost::asio::awaitable<void> delete_topics(Node& node, std::unique_ptr<KeptRequest<DeleteTopicsRequest>> request) {
  const ResponseDeadline timeout(node, *request, [&] { reply_timed_out(*request); });
  const std::int16_t version = request->head.version;
  const bool enabled = node.config.boolean("delete.topic.enable");
  // A topic may have been created through another broker just now.
  protocol::Result<void> current = protocol::ok();
  if (node.metadata.clustered()) current = co_await node.metadata.catch_up();
  const std::string failure = current.has_error() ? commit_error_message(current.error()) : std::string();
  const auto image = node.metadata.image();
  Wishes named(*image);
  for (const auto& topic : request->message.topics) named.add(topic.name, topic.topic_id);
  for (const std::string_view name : request->message.topic_names) named.add(name, {});
  const std::vector<Wish>& wishes = named.all();
  std::vector<TopicResult> outcomes(wishes.size());
  for (std::size_t i = 0; i < wishes.size(); ++i) {
    outcomes[i].name = wishes[i].name;
    outcomes[i].topic_id = wishes[i].id;
    if (current.has_error()) refuse(outcomes[i], commit_error_code(current.error()), failure);
    if (!enabled)
      refuse(outcomes[i],
             version < kDeletionDisabledFrom ? ErrorCode::kInvalidRequest : ErrorCode::kTopicDeletionDisabled,
             "Topic deletion is disabled.");
  }
  std::vector<std::size_t> order(wishes.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::stable_sort(order, {}, [&](std::size_t i) { return wishes[i].rank; });
  constexpr std::int16_t kQuotaErrorFrom = 5;
  const MutationThrottle throttle(node, *request, kQuotaErrorFrom);
  const auto remove_it = [&](std::size_t i) {
    return remove(node, request->client.permissions, throttle, wishes[order[i]], request->arena, outcomes[order[i]]);
  };
  if (enabled && current.has_value()) co_await together(node.lane.loop(), wishes.size(), remove_it);
  DeleteTopicsResponse response;
  response.responses = outcomes;
  throttle.reply(*request, response);
}

}  // namespace delete_topics_api
}  // namespace

protocol::Result<Answer> answer_delete_topics(RequestContext& context) {
  return answer_later<DeleteTopicsRequest>(context, delete_topics_api::delete_topics);
}

}  // namespace braid::broker
