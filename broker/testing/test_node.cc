#include "broker/testing/test_node.h"

#include <fmt/format.h>

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <map>
#include <utility>

#include "broker/config/storage_design.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/admin/remote_admin.h"
#include "broker/tiering/read/caching_remote_reader.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/store/object_store.h"
#include "protocol/messages/header_request.h"

namespace braid::broker {
namespace {

Config config_of(const std::vector<std::pair<std::string, std::string>>& settings, const ObjectStore* objects) {
  Config config;
  if (objects != nullptr) {
    config.set({"remote.log.storage.system.enable", "true", ConfigOrigin::kCommandLine, "test"});
    config.set({"remote.storage.url", objects->url(), ConfigOrigin::kCommandLine, "test"});
  }
  for (const auto& [key, value] : settings) config.set({key, value, ConfigOrigin::kCommandLine, "test"});
  return config;
}

StorageSettings small_storage(const Config& config) {
  const auto paths = config.list("log.dirs");
  const auto given_or = [&](std::string_view key, std::int64_t small) {
    return config.given(key) ? config.integer(key) : small;
  };
  return {.log_dirs = std::vector<std::string>(paths.begin(), paths.end()),
          .file_bytes = given_or("commitlog.file.bytes", 4 << 20),
          .tail_bytes = given_or("commitlog.tail.bytes", 1 << 20),
          .flush_interval = std::chrono::milliseconds(500),
          .flush_bytes = 1 << 20,
          .layout = storage::layout_named(file_format_of(config)),
          .queue_copy_files_max = static_cast<std::size_t>(given_or("consumequeue.copy.files.max", 0))};
}

StoreParts open_metadata_store(OpenedDirectories& opened) {
  const std::string problem = opened.open_metadata();
  if (!problem.empty()) fmt::print(stderr, "{}\n", problem);
  protocol::check(problem.empty(), "the metadata directory opens");
  return parts_of(opened.metadata());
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

TestNode::TestNode(const Settings& settings, storage::LogStore* store, Volumes* volumes,
                   std::shared_ptr<ObjectStore> objects)
    : config_(config_of(settings, objects.get())),
      opened_(volumes != nullptr ? *volumes : posix_volumes(), small_storage(config_), config_, clock_),
      request_bytes_(static_cast<std::size_t>(config_.integer("queued.max.request.bytes"))),
      fetch_bytes_(static_cast<std::size_t>(config_.integer("fetch.memory.bytes"))),
      parts_({.loop = loop_,
              .store = volumes != nullptr ? open_metadata_store(opened_)
                                          : StoreParts{store != nullptr ? *store : own_store_},
              .directories = opened_,
              .config = config_,
              .clock = clock_,
              .authentication = authentication_,
              .facts = facts_,
              .request_bytes = request_bytes_,
              .fetch_bytes = fetch_bytes_,
              .object_store = std::move(objects)},
             [] {}),
      dispatcher_(served_apis(), facts_, parts_.node),
      sink_(std::make_shared<Sink>()),
      address_{sink_, &loop_} {
  facts_.node_id = 1;
  facts_.cluster_id = config_.value("cluster.id") ? config_.text("cluster.id") : "test-cluster";
  facts_.addresses = {{"PLAINTEXT", "host", 9092}};
  bool has_opened = false;
  spawn(loop_, parts_.directories.open(), [&] { has_opened = true; });
  run_until([&] { return has_opened; });
  std::optional<std::string> problem;
  boost::asio::co_spawn(loop_, parts_.metadata.start(facts_.cluster_id),
                        [&](const std::exception_ptr&, std::string text) { problem = std::move(text); });
  run_until([&] { return problem.has_value(); });
  protocol::check(problem->empty(), "a node in memory starts");
  boost::asio::post(loop_, [this] {
    parts_.groups.start();
    parts_.transactions.start();
    parts_.share_coordinator.start();
    parts_.schedules.start();
    parts_.tiering->start();
    parts_.directories.start_cleaning([this](const HostedStore& cleaned) { parts_.renew(&cleaned); });
    parts_.directories.placement().resume_moves();
  });
}

TestNode::~TestNode() { stop(); }

void TestNode::close() {
  stop();
  if (!parts_.lane.failed()) parts_.directories.close();
}

void TestNode::stop() {
  parts_.directories.stop_cleaning();
  parts_.tiering->stop();
  parts_.remote_reader->stop();
  if (parts_.remote_admin != nullptr) parts_.remote_admin->stop();
  parts_.workers.stop();
  parts_.stores.stop();
}

Completion TestNode::exchange(protocol::Bytes frame) {
  send(std::move(frame));
  return answer();
}

std::uint64_t TestNode::send(protocol::Bytes frame) {
  // As in a connection, the answer may come before dispatch() returns. The loop is not running: the job is its own.
  const ReplySlot slot{next_slot_++};
  boost::asio::post(loop_, [this, slot, moved = std::move(frame)] mutable {
    Answer answered = dispatcher_.dispatch({client_, address_, slot}, moved);
    std::visit(
        [&]<class Kind>(Kind& kind) {
          if constexpr (!std::is_same_v<Kind, Later>) sink_->complete(slot, std::move(kind));
        },
        answered);
  });
  return slot.value;
}

std::optional<Completion> TestNode::take_answer(std::uint64_t number) {
  auto found = sink_->completions.extract(number);
  return found.empty() ? std::nullopt : std::optional(std::move(found.mapped()));
}

std::optional<Completion> TestNode::answer_if_ready() {
  std::optional<Completion> completion = take_answer(next_answer_);
  if (completion) ++next_answer_;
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
