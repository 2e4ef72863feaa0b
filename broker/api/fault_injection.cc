#include "broker/api/fault_injection.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "broker/api/api_table.h"
#include "broker/api/fault_set.h"
#include "broker/api/limits.h"
#include "broker/api/node.h"
#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/messages/00_produce.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/26_end_txn.h"

namespace braid::broker {
namespace {
namespace fault_injection {

using protocol::ErrorCode;
using Struck = std::shared_ptr<const FaultSet::Entry>;
using Rewrite = std::function<Completion(Completion)>;

// Where each API keeps its topics and partitions.
struct Produce {
  using Request = protocol::ProduceRequest;
  using Response = protocol::ProduceResponse;
  using Topic = Response::TopicProduceResponse;
  using Partition = Response::PartitionProduceResponse;
  static constexpr auto kTopics = &Request::topic_data;
  static constexpr auto kName = &Request::TopicProduceData::name;
  static constexpr auto kPartitions = &Request::TopicProduceData::partition_data;
  static constexpr auto kResults = &Response::responses;
  static Partition failed(const Request::PartitionProduceData& asked, ErrorCode error) {
    return {.index = asked.index, .error_code = error, .base_offset = -1};
  }
};

struct Fetch {
  using Request = protocol::FetchRequest;
  using Response = protocol::FetchResponse;
  using Topic = Response::FetchableTopicResponse;
  using Partition = Response::PartitionData;
  static constexpr auto kTopics = &Request::topics;
  static constexpr auto kName = &Request::FetchTopic::topic;
  static constexpr auto kPartitions = &Request::FetchTopic::partitions;
  static constexpr auto kResults = &Response::responses;
  static Partition failed(const Request::FetchPartition& asked, ErrorCode error) {
    return {
        .partition_index = asked.partition, .error_code = error, .high_watermark = -1, .records = protocol::ByteView()};
  }
};

struct OffsetCommit {
  using Request = protocol::OffsetCommitRequest;
  using Response = protocol::OffsetCommitResponse;
  using Topic = Response::Topic;
  using Partition = Response::Partition;
  static constexpr auto kTopics = &Request::topics;
  static constexpr auto kName = &Request::Topic::name;
  static constexpr auto kPartitions = &Request::Topic::partitions;
  static constexpr auto kResults = &Response::topics;
  static Partition failed(const Request::Partition& asked, ErrorCode error) { return {asked.partition_index, error}; }
};

/// The results of the topics that an error has struck. It outlives the request.
template <class Api>
struct FailedTopic {
  std::string name;
  protocol::Uuid id;
  std::vector<typename Api::Partition> partitions;
};

/// Adds the failed topics to the handler's response.
template <class Api>
Completion with_failed_topics(const ReplyHead& head, Reply handled, const std::vector<FailedTopic<Api>>& failed) {
  std::vector<protocol::ByteView> pieces(2 * handled.holes.size() + 1);
  protocol::RecycledBytes bytes;
  for (const protocol::ByteView piece : std::span(pieces).first(pieces_of(handled, 0, pieces)))
    bytes.insert(bytes.end(), piece.begin(), piece.end());
  protocol::Arena arena(request_arena_bytes_max());
  typename Api::Response response;
  protocol::Reader in(protocol::ByteView(bytes).subspan(reply_header_bytes(head)));
  if (protocol::decode(in, head.version, arena, response).has_error()) return Refusal{std::string(kRequestTooLarge)};
  std::vector<typename Api::Topic> topics((response.*Api::kResults).begin(), (response.*Api::kResults).end());
  for (const FailedTopic<Api>& topic : failed) topics.push_back({topic.name, topic.id, topic.partitions});
  response.*Api::kResults = topics;
  Reply reply = make_reply(head, response);
  reply.memory.push_back(std::move(bytes));
  reply.share = std::move(handled.share);
  reply.throttle_ms = handled.throttle_ms;
  return reply;
}

/// Stands between a handler and its connection, and delays or rewrites the completion. The connection's loop only.
class Interceptor final : public ReplySink, public std::enable_shared_from_this<Interceptor> {
 public:
  Interceptor(const RequestContext& context, Struck struck, Rewrite rewrite)
      : node_(context.node),
        connection_(context.address.get()),
        struck_(std::move(struck)),
        rewrite_(std::move(rewrite)) {}

  void complete(ReplySlot slot, Completion completion) override {
    const std::shared_ptr<Interceptor> self = shared_from_this();
    node_.faults->release(self);
    if (rewrite_) completion = rewrite_(std::move(completion));
    spawn(*connection_.loop, deliver(self, slot, std::move(completion)));
  }
  /// Later requests wait for the completion instead, so none takes effect behind a response that is lost.
  void took_effect(ReplySlot /*slot*/) override {}

 private:
  static boost::asio::awaitable<void> deliver(std::shared_ptr<Interceptor> self, ReplySlot slot,
                                              Completion completion) {
    const protocol::Clock& clock = self->node_.clock;
    const protocol::Instant due_at = clock.now() + self->struck_->fault.delay;
    ReplyPromise promise(self->connection_, slot);
    while (clock.now() < due_at && !self->struck_->is_cleared && !promise.is_pointless())
      co_await delay(kFaultDelayStep);
    promise.complete(std::move(completion));
  }

  Node& node_;
  const ReplyAddress connection_;
  const Struck struck_;
  const Rewrite rewrite_;
};

/// One request while faults are set.
class Injection {
 public:
  Injection(const ServedApi& served, const RequestContext& context, CallHandler call_handler)
      : served_(served), context_(context), call_handler_(call_handler), faults_(*context.node.faults) {}

  /// Whether a fault applies to this API and client, whatever the request contains.
  bool is_exposed() const {
    return faults_.has([this](const Fault& fault) { return selects(fault); });
  }

  template <class Api>
  protocol::Result<Answer> answer_by_topic() {
    typename Api::Request request;
    TRY_DO(decode(request));
    if constexpr (std::is_same_v<Api, Fetch>) {
      // An incremental fetch omits its topics, so this client gets no session, as if the session cache were full.
      if (request.session_epoch > 0)
        return Answer(make_reply(context_.head, Fetch::Response{.error_code = ErrorCode::kFetchSessionIdNotFound}));
      request.session_epoch = -1;
      replace_body(request);
    }
    const auto image = context_.node.metadata.image();
    const auto is_target = [&image](const Fault& fault, const auto& topic) {
      const TopicImage* const by_id = image->find(topic.topic_id);
      return !fault.topic || *fault.topic == (by_id != nullptr ? std::string_view(by_id->name) : topic.*Api::kName);
    };
    strike([&](const Fault& fault) {
      if constexpr (std::is_same_v<Api, OffsetCommit>)
        if (fault.group && *fault.group != request.group_id) return false;
      return std::ranges::any_of(request.*Api::kTopics, [&](const auto& topic) { return is_target(fault, topic); });
    });
    if (struck_ == nullptr || struck_->fault.action != Fault::Action::kError) return answer_without_error();
    return fail_topics<Api>(request, [&](const auto& topic) { return is_target(struck_->fault, topic); });
  }

  protocol::Result<Answer> answer_end_txn() {
    protocol::EndTxnRequest request;
    TRY_DO(decode(request));
    strike([](const Fault& /*fault*/) { return true; });
    if (struck_ == nullptr || struck_->fault.action != Fault::Action::kError) return answer_without_error();
    return Answer(make_reply(context_.head, protocol::EndTxnResponse{.error_code = struck_->fault.error}));
  }

 private:
  bool selects(const Fault& fault) const {
    return fault.api == served_.api->key && (!fault.client_id || *fault.client_id == context_.client_id);
  }

  void strike(const FaultSet::Filter& filter) {
    struck_ = faults_.strike([&](const Fault& fault) { return selects(fault) && filter(fault); });
    const std::int64_t hits = struck_ != nullptr ? struck_->hits.load() : 0;
    if (hits == 0 || (hits > kFaultHitsLoggedMax && hits % kFaultHitsPerLogLine != 0)) return;
    log(LogLevel::kWarning, "fault", "fault injected",
        {{"name", struck_->name}, {"client_id", excerpt(context_.client_id)}, {"hits", std::to_string(hits)}});
  }

  template <class Request>
  protocol::Result<void> decode(Request& request) {
    protocol::Reader in(context_.body);
    return protocol::decode(in, context_.version(), context_.arena, request);
  }

  template <class Request>
  void replace_body(const Request& request) {
    body_ = protocol::encode_to_bytes(request, context_.version());
    context_.body = body_;
    context_.frame_memory = nullptr;
  }

  Refusal disconnection() const { return {"the injected fault " + struck_->name}; }

  protocol::Result<Answer> answer_without_error() {
    if (struck_ == nullptr) return call_handler_(served_, context_);
    if (struck_->fault.action == Fault::Action::kDisconnect) return Answer(disconnection());
    if (struck_->fault.action == Fault::Action::kDelay) return intercept({});
    return intercept([refusal = disconnection()](const Completion& /*lost*/) -> Completion { return refusal; });
  }

  /// The handler gets the request without the topics that fail.
  template <class Api, class IsTarget>
  protocol::Result<Answer> fail_topics(typename Api::Request request, const IsTarget& is_target) {
    std::vector<typename std::remove_reference_t<decltype(request.*Api::kTopics)>::value_type> spared;
    std::vector<FailedTopic<Api>> failed;
    for (const auto& topic : request.*Api::kTopics) {
      if (!is_target(topic)) {
        spared.push_back(topic);
        continue;
      }
      failed.push_back({std::string(topic.*Api::kName), topic.topic_id, {}});
      for (const auto& partition : topic.*Api::kPartitions)
        failed.back().partitions.push_back(Api::failed(partition, struck_->fault.error));
    }
    request.*Api::kTopics = spared;
    if constexpr (std::is_same_v<Api, Fetch>) request.max_wait_ms = 0;  // an error ends the wait
    replace_body(request);
    return intercept([head = context_.head, topics = std::move(failed), refusal = disconnection()](Completion handled) {
      if (auto* const reply = std::get_if<Reply>(&handled)) return with_failed_topics(head, std::move(*reply), topics);
      // With acks=0, a closed connection is the only way to report an error.
      return std::holds_alternative<NoReply>(handled) ? Completion(refusal) : std::move(handled);
    });
  }

  protocol::Result<Answer> intercept(Rewrite rewrite) {
    const auto interceptor = std::make_shared<Interceptor>(context_, struck_, std::move(rewrite));
    faults_.hold(interceptor);
    const ReplyAddress through_interceptor{interceptor, context_.address.get().loop};
    RequestContext redirected = context_;
    redirected.address = through_interceptor;
    protocol::Result<Answer> answer = call_handler_(served_, redirected);
    if (answer.has_error()) {
      faults_.release(interceptor);
      return answer;
    }
    const Later* const later = std::get_if<Later>(&*answer);
    protocol::check(later != nullptr, "the handlers that faults apply to complete their promise");
    return Answer(Later{.holds_back = true, .state_bytes = later->state_bytes});
  }

  const ServedApi& served_;
  RequestContext context_;
  const CallHandler call_handler_;
  FaultSet& faults_;
  protocol::Bytes body_;  // of the context, once the request has been changed
  Struck struck_;
};

}  // namespace fault_injection
}  // namespace

protocol::Result<Answer> answer_with_faults(const ServedApi& served, RequestContext& context,
                                            CallHandler call_handler) {
  fault_injection::Injection injection(served, context, call_handler);
  if (!injection.is_exposed()) return call_handler(served, context);
  const protocol::ApiKey key = served.api->key;
  if (key == protocol::ApiKey::kProduce) return injection.answer_by_topic<fault_injection::Produce>();
  if (key == protocol::ApiKey::kFetch) return injection.answer_by_topic<fault_injection::Fetch>();
  if (key == protocol::ApiKey::kOffsetCommit) return injection.answer_by_topic<fault_injection::OffsetCommit>();
  protocol::check(key == protocol::ApiKey::kEndTxn, "a fault has one of four APIs");
  return injection.answer_end_txn();
}

}  // namespace braid::broker
