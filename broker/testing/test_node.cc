#include "broker/testing/test_node.h"

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <map>
#include <utility>

#include "broker/partition/store_set.h"
#include "protocol/messages/header_request.h"

namespace braid::broker {
namespace {

Config config_of(const std::vector<std::pair<std::string, std::string>>& settings) {
  Config config;
  for (const auto& [key, value] : settings) config.set({key, value, ConfigOrigin::kCommandLine, "test"});
  return config;
}

}  // namespace

class TestNode::Sink final : public ReplySink {
 public:
  void complete(ReplySlot slot, Completion completion) override {
    completions.insert_or_assign(slot.value, std::move(completion));
  }
  void took_effect(ReplySlot slot) override { effects.push_back(slot.value); }
  std::map<std::uint64_t, Completion> completions;
  std::vector<std::uint64_t> effects;
};

TestNode::TestNode(const Settings& settings, storage::LogStore* store)
    : config_(config_of(settings)),
      request_bytes_(static_cast<std::size_t>(config_.integer("queued.max.request.bytes"))),
      fetch_bytes_(static_cast<std::size_t>(config_.integer("fetch.memory.bytes"))),
      parts_({.loop = loop_,
              .store = {store != nullptr ? *store : own_store_},
              .config = config_,
              .clock = clock_,
              .authentication = authentication_,
              .facts = facts_,
              .request_bytes = request_bytes_,
              .fetch_bytes = fetch_bytes_},
             [] {}),
      dispatcher_(served_apis(), facts_, parts_.node),
      sink_(std::make_shared<Sink>()),
      address_{sink_, &loop_} {
  facts_.node_id = 1;
  facts_.cluster_id = "test-cluster";
  facts_.addresses = {{"PLAINTEXT", "host", 9092}};
  parts_.stores.start();
  std::optional<std::string> problem;
  boost::asio::co_spawn(loop_, parts_.metadata.start(facts_.cluster_id),
                        [&](const std::exception_ptr&, std::string text) { problem = std::move(text); });
  run_until([&] { return problem.has_value(); });
  protocol::check(problem->empty(), "a node in memory starts");
  boost::asio::post(loop_, [this] {
    parts_.groups.start();
    parts_.transactions.runtime().start();
    parts_.share_coordinator.start();
  });
}

TestNode::~TestNode() {
  parts_.workers.stop();
  parts_.stores.stop();
}

Completion TestNode::exchange(protocol::Bytes frame) {
  send(std::move(frame));
  return answer();
}

void TestNode::send(protocol::Bytes frame) {
  // As in a connection, the answer may come before dispatch() returns. The loop is not running: the job is its own.
  const ReplySlot slot{next_slot_++};
  boost::asio::post(loop_, [this, slot, moved = std::move(frame)]() mutable {
    Answer answered = dispatcher_.dispatch({client_, address_, slot}, moved);
    std::visit(
        [&]<class Kind>(Kind& kind) {
          if constexpr (!std::is_same_v<Kind, Later>) sink_->complete(slot, std::move(kind));
        },
        answered);
  });
}

std::optional<Completion> TestNode::answer_if_ready() {
  const auto found = sink_->completions.find(next_answer_);
  if (found == sink_->completions.end()) return std::nullopt;
  Completion completion = std::move(found->second);
  sink_->completions.erase(found);
  ++next_answer_;
  return completion;
}

std::size_t TestNode::waiting_answers() const { return sink_->completions.size(); }

Completion TestNode::answer() {
  run_until([&] { return sink_->completions.contains(next_answer_); });
  return *answer_if_ready();
}

protocol::Bytes frame_of(std::int16_t api_key, std::int16_t version, protocol::ByteView body) {
  protocol::RequestHeader header;
  header.request_api_key = api_key;
  header.request_api_version = version;
  header.correlation_id = 7;
  protocol::Bytes frame =
      protocol::encode_to_bytes(header, protocol::find_api(api_key)->request_header_version(version));
  frame.insert(frame.end(), body.begin(), body.end());
  return frame;
}

protocol::Bytes joined(const Reply& reply) {
  protocol::Bytes bytes;
  std::array<protocol::ByteView, 64> pieces;
  while (bytes.size() < reply.size_bytes()) {
    const std::size_t count = pieces_of(reply, bytes.size(), pieces);
    for (std::size_t i = 0; i < count; ++i) bytes.insert(bytes.end(), pieces[i].begin(), pieces[i].end());
  }
  return bytes;
}

}  // namespace braid::broker
