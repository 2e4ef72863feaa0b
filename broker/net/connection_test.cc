// Connections on loopback sockets with small buffers. The test completes their requests, moves their clock and sweeps.
#include "broker/net/connection.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "broker/limits.h"
#include "broker/net/limits.h"
#include "broker/net/spill_thread.h"
#include "broker/net/stalled_responses.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/test_node.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::broker::connection_test {
namespace {

using boost::asio::ip::tcp;
using protocol::ByteView;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kMib = std::size_t{1} << 20;
constexpr std::size_t kRecordBytes = 2 * kMib;
constexpr int kSocketBufferBytes = 16 << 10;
constexpr seconds kBeyondGrace{3 * kShortMemoryGraceMs / 1000};

struct ManualClock final : protocol::Clock {
  protocol::Instant now() const override { return time; }
  protocol::WallTime wall_now() const override { return {}; }
  protocol::Instant time = SystemClock().now() + std::chrono::hours(1);  // ahead of the dispatcher's clock
};

ServedApi deferred_api() {
  ServedApi api = *find_served(served_apis(), static_cast<std::int16_t>(protocol::ApiKey::kOffsetFetch));
  api.audit = kNotAdministrative;
  api.handler = [](RequestContext& /*context*/) -> protocol::Result<Answer> { return Answer(Later{}); };
  return api;
}

/// A fetch response with this many holes, of which every `mapped_period`th lies in a file, or none with 0.
struct Shape {
  std::size_t hole_count = 1;
  std::size_t hole_bytes = 0;
  std::size_t mapped_period = 0;
};

struct Client {
  tcp::socket socket;
  std::shared_ptr<Connection> connection = {};
  std::uint64_t next_slot = 0;
  std::string expected = {};
  std::string received = {};

  bool is_open() const { return connection->session().ending() == nullptr; }
  std::size_t fetch_memory_bytes() const { return connection->session().replies().fetch_memory_bytes(); }
  void send(ByteView bytes) { ASSERT_EQ(socket.send(boost::asio::buffer(bytes.data(), bytes.size())), bytes.size()); }
  void read(std::size_t bytes_max) {
    std::string bytes(std::min(bytes_max, socket.available()), '\0');
    if (!bytes.empty()) received.append(bytes, 0, socket.read_some(boost::asio::buffer(bytes)));
  }
};

class ConnectionTest : public testing::Test {
 protected:
  ConnectionTest() {
    disk_.observe([this](const storage::MemoryCall& /*call*/) { disk_hangs_.wait(true); });
    std::string records;
    for (std::size_t number = 0; records.size() < kRecordBytes; ++number) records += std::to_string(number);
    const auto files = storage::open_posix_file_system(directory_.path()).value();
    const std::shared_ptr<storage::File> file = files->open("log", {.mode = storage::OpenMode::kCreate}).value();
    EXPECT_TRUE(file->write(0, protocol::as_bytes(records)).has_value());
    mapping_ = mappings_.find(file, storage::ReadPattern::kSequential, kRecordBytes, kRecordBytes);
  }
  ~ConnectionTest() override {
    resume_disk();
    budget_.end_waiting();
    for (Client& client : clients_) client.connection->abort("the test is over");
    run_until([this] { return running_count_ == 0; });
    finish_disk_work();
  }

  template <class Done>
  bool run_until(Done done) {
    const protocol::Instant deadline = SystemClock().now() + seconds(20);
    while (!done() && SystemClock().now() < deadline) loop_.run_one_for(milliseconds(1));
    return done();
  }
  /// Waits for the jobs that the spill thread has now, and for their completions.
  void finish_disk_work() {
    const auto is_done = std::make_shared<bool>(false);
    spill_->run([this, is_done](SpillFile& /*file*/) { post_to(loop_, [is_done] { *is_done = true; }); });
    EXPECT_TRUE(run_until([&] { return *is_done; }));
  }
  void resume_disk() {
    disk_hangs_ = false;
    disk_hangs_.notify_all();
  }
  /// Sweeps after each second, and at the end.
  void pass(milliseconds duration) {
    while (duration.count() > 0) {
      const milliseconds step = std::min<milliseconds>(duration, seconds(1));
      duration -= step;
      clock_.time += step;
      for (Client& client : clients_) client.connection->check_deadline(clock_.now());
      stalled_.sweep(clock_.now());
      if (!disk_hangs_) finish_disk_work();
      loop_.poll();
    }
  }
  /// From now on, others hold most of the fetch memory, and a fetch waits.
  void exhaust_memory() {
    others_.become(budget_.limit_bytes());
    budget_.wait(1, 0, loop_, [] {});
  }

  Client& connect() {
    tcp::acceptor acceptor(loop_, {boost::asio::ip::address_v4::loopback(), 0});
    Client& client = clients_.emplace_back(Client{tcp::socket(loop_, tcp::v4())});
    client.socket.set_option(tcp::socket::receive_buffer_size(kSocketBufferBytes));
    client.socket.connect(acceptor.local_endpoint());
    tcp::socket accepted = acceptor.accept();
    accepted.non_blocking(true);
    accepted.set_option(tcp::no_delay(true));
    accepted.set_option(tcp::socket::send_buffer_size(kSocketBufferBytes));
    client.connection = std::make_shared<Connection>(std::move(accepted), context_);
    client.connection->identify({"PLAINTEXT", "127.0.0.1", 1});
    ++running_count_;
    spawn(loop_, client.connection->run(), [this] { --running_count_; });
    return client;
  }
  static void send_request(Client& client) {
    const protocol::Bytes request = frame_of(static_cast<std::int16_t>(protocol::ApiKey::kOffsetFetch), 3, {});
    protocol::Bytes frame(protocol::kFramePrefixBytes + request.size());
    protocol::Writer out(frame);
    out.i32(static_cast<std::int32_t>(request.size()));
    out.bytes(request);
    client.send(frame);
  }
  Reply fetched(const Shape& shape) {
    Reply reply;
    std::size_t memory_bytes = 0;
    for (std::size_t index = 0; index < shape.hole_count; ++index) {
      for (const char each : "partition " + std::to_string(index)) reply.frame.push_back(static_cast<std::byte>(each));
      ByteView records = mapping_->bytes().subspan(index * shape.hole_bytes, shape.hole_bytes);
      const bool is_mapped = shape.mapped_period > 0 && index % shape.mapped_period == 0;
      if (is_mapped) reply.files.add(mapping_, protocol::Instant::max());
      if (!is_mapped) records = reply.memory.emplace_back(records.begin(), records.end());
      reply.holes.push_back({reply.frame.size(), records});
      memory_bytes += is_mapped ? records.size() / 16 : records.size();
    }
    reply.share = ByteShare(budget_, 0);
    reply.share.become(memory_bytes);
    return reply;
  }
  /// The client sends a request, whose response fills the socket.
  Client& fetch(Client& client, const Shape& shape) {
    send_request(client);
    EXPECT_TRUE(run_until([&] { return client.connection->session().pipeline().has_running(); }));
    Reply reply = fetched(shape);
    client.expected += protocol::as_text(joined(reply));
    client.connection->complete(ReplySlot{client.next_slot++}, std::move(reply));
    EXPECT_TRUE(run_until([&] { return client.socket.available() > 0; }));
    return client;
  }
  void read_all(Client& client) {
    run_until([&] {
      client.read(kMib);
      return client.received.size() >= client.expected.size() || !client.is_open();
    });
    EXPECT_EQ(client.received.size(), client.expected.size());
    EXPECT_TRUE(client.received == client.expected);
  }
  std::uint64_t spilled_bytes() { return disk_.space()->total_bytes - disk_.space()->available_bytes; }

  const ConnectionSettings settings_{1000, std::nullopt, std::nullopt, std::nullopt, std::nullopt};
  ManualClock clock_;
  TestNode node_;
  const std::array<ServedApi, 1> apis_{deferred_api()};
  Dispatcher dispatcher_{apis_, node_.facts(), node_.node()};
  ByteBudget& budget_ = dispatcher_.fetch_bytes();
  ByteShare others_{budget_, 0};
  storage::TemporaryDirectory directory_;
  storage::MappingCache mappings_{clock_, 16};
  std::shared_ptr<storage::MappedFile> mapping_;
  std::atomic<bool> disk_hangs_ = false;
  storage::MemoryFileSystem disk_;
  boost::asio::io_context loop_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> has_work_{loop_.get_executor()};
  const std::shared_ptr<SpillThread> spill_ =
      std::make_shared<SpillThread>([this] -> protocol::Result<std::unique_ptr<storage::FileSystem>> {
        return std::make_unique<storage::PassingFileSystem>(disk_);
      });
  StalledResponses stalled_{loop_, clock_, budget_, spill_};
  protocol::Bytes scratch_ = protocol::Bytes(kReceiveScratchBytes);
  const ConnectionContext context_{loop_, settings_, clock_, dispatcher_, stalled_, scratch_, nullptr};
  std::list<Client> clients_;
  int running_count_ = 0;
};

TEST_F(ConnectionTest, ASlowReaderHoldsNoFetchMemoryAndStaysWhateverItsResponseIs) {
  exhaust_memory();
  for (const Shape& shape : {Shape{2000, 300, 0}, Shape{5000, 100, 1}, Shape{2000, 300, 2}, Shape{3, 300'000, 2}})
    fetch(connect(), shape);
  for (seconds waited{0}; waited < kBeyondGrace; ++waited) {
    pass(seconds(1));
    for (Client& client : clients_) client.read(2000);
  }
  EXPECT_EQ(budget_.used_bytes(), others_.bytes());
  for (Client& client : clients_) {
    EXPECT_TRUE(client.is_open());
    read_all(client);
  }
}

TEST_F(ConnectionTest, AResponseBehindSpilledOnesIsSpilledTooAndCostsNoConnection) {
  exhaust_memory();
  Client& client = fetch(connect(), {1, 300'000});
  pass(kBeyondGrace);
  fetch(client, {600, 300, 2});
  for (int load = 0; load < 4; ++load) finish_disk_work();  // the connection finds its socket full again
  client.connection->check_deadline(clock_.now());
  ASSERT_TRUE(client.is_open());
  pass(seconds(3));
  EXPECT_EQ(client.fetch_memory_bytes(), 0U);
  fetch(client, {1, 100'000});
  read_all(client);
}

TEST_F(ConnectionTest, AMappedResponseReturnsItsMemoryWhileTheSpillDiskHangs) {
  exhaust_memory();
  disk_hangs_ = true;
  Client& copied = fetch(connect(), {1, 300'000});
  pass(seconds(1));
  Client& mapped = fetch(connect(), {1, kRecordBytes, 1});
  pass(kBeyondGrace);
  EXPECT_EQ(copied.fetch_memory_bytes(), 300'000U);
  EXPECT_LT(mapped.fetch_memory_bytes(), 100U);
  read_all(mapped);
}

TEST_F(ConnectionTest, AMappedResponseReturnsItsMemoryWhileItsConnectionAwaitsAHungDisk) {
  exhaust_memory();
  Client& client = fetch(connect(), {1, 300'000});
  pass(seconds(2));
  disk_hangs_ = true;
  fetch(client, {1, kRecordBytes, 1});
  EXPECT_TRUE(run_until([&] { return client.fetch_memory_bytes() < 100; }));
}

TEST_F(ConnectionTest, RevokedRecordsAreNotSentBehindAResponseThatWasSpilledWithThem) {
  exhaust_memory();
  Client& client = fetch(connect(), {1, 300'000});
  const std::size_t first_bytes = client.expected.size();
  fetch(client, {1000, 300, 1});
  pass(seconds(2));
  ASSERT_EQ(client.fetch_memory_bytes(), 0U);
  mapping_->abandon();
  run_until([&] {
    client.read(kMib);
    return !client.is_open();
  });
  client.read(kMib);
  EXPECT_LT(client.received.size(), first_bytes + 300);
}

TEST_F(ConnectionTest, AClosedConnectionFreesItsBlocksEvenDuringASpill) {
  exhaust_memory();
  const Client& spilled = fetch(connect(), {1, 300'000});
  pass(seconds(1));
  disk_hangs_ = true;
  const Client& spilling = fetch(connect(), {1, 300'000});
  pass(seconds(1));
  for (const Client* client : {&spilled, &spilling}) client->connection->abort("closed");
  ASSERT_TRUE(run_until([this] { return running_count_ == 0; }));
  resume_disk();
  pass(seconds(2));
  EXPECT_EQ(spilled_bytes(), 0U);
  EXPECT_EQ(budget_.used_bytes(), others_.bytes());
}

TEST_F(ConnectionTest, TheDiskIsUsedOnlyWhileMemoryIsScarceAndRestsAfterAFailure) {
  disk_.set_capacity(0);
  fetch(connect(), {1, 300'000});
  pass(seconds(2));
  EXPECT_EQ(disk_.calls(storage::Operation::kSpace), 0U);
  exhaust_memory();
  for (int check = 0; check < 10; ++check) pass(kSpillDelayWhileShort);
  EXPECT_EQ(disk_.calls(storage::Operation::kSpace), 1U);
}

TEST_F(ConnectionTest, TheWaitForAHungDiskDoesNotCountAgainstTheClient) {
  exhaust_memory();
  disk_hangs_ = true;
  Client& spilling = fetch(connect(), {1, 300'000});
  Client& unspilled = fetch(connect(), {1, 300'000});
  pass(kBeyondGrace);
  EXPECT_TRUE(spilling.is_open());
  EXPECT_FALSE(unspilled.is_open()) << "nothing else can free its memory";
  resume_disk();
  read_all(spilling);
}

TEST_F(ConnectionTest, ASlowReaderIsClosedOnlyWhileFetchesWaitAndTheFileCannotGrow) {
  disk_.set_capacity(0);
  others_.become(budget_.limit_bytes());
  const Client& client = fetch(connect(), {1, 300'000});
  pass(kBeyondGrace);
  EXPECT_TRUE(client.is_open());
  exhaust_memory();
  pass(kBeyondGrace);
  EXPECT_FALSE(client.is_open());
}

TEST_F(ConnectionTest, WithoutSpaceTheSlowestReaderIsClosedAtOnceAndOnlyAsManyAsNeeded) {
  disk_.set_capacity(0);
  Client& prompt = fetch(connect(), {1, kRecordBytes});
  const Client& slow = fetch(connect(), {1, 200'000});
  const Client& slowest = fetch(connect(), {1, 400'000});
  others_.become(budget_.limit_bytes() - budget_.used_bytes());
  budget_.wait(1, 0, loop_, [this] { budget_.give_back(1); });
  pass(kSpillDelayWhileShort);
  run_until([&] {
    prompt.read(kMib);
    return prompt.received.size() >= kRecordBytes / 2;
  });
  pass(kSlowReaderMeasurementMax);
  EXPECT_FALSE(slowest.is_open());
  EXPECT_FALSE(budget_.is_short());
  EXPECT_TRUE(slow.is_open());
  EXPECT_EQ(stalled_.disconnected_count(), 1U);
  read_all(prompt);
}

TEST_F(ConnectionTest, TheSpillFileReturnsItsSpaceWhenTheDiskFillsUp) {
  exhaust_memory();
  const Client& early = fetch(connect(), {1, kRecordBytes});
  Client& late = fetch(connect(), {1, 200'000});
  disk_.set_capacity(kSpillLeftBytesMin + 2 * kRecordBytes);
  pass(seconds(2));
  ASSERT_GT(spilled_bytes(), kRecordBytes);
  spill_->run([this](SpillFile& /*file*/) { disk_.set_capacity(kSpillLeftBytesMin + kRecordBytes / 2); });
  EXPECT_TRUE(run_until([&] { return !early.is_open() && spill_->file_bytes() <= kRecordBytes / 2; }));
  read_all(late);
}

TEST_F(ConnectionTest, TheSpillFileShrinksWhileALaterResponseRemains) {
  exhaust_memory();
  Client& early = fetch(connect(), {1, kRecordBytes});
  Client& late = fetch(connect(), {1, 200'000});
  pass(seconds(2));
  EXPECT_GT(spilled_bytes(), kRecordBytes);
  read_all(early);
  EXPECT_TRUE(run_until([this] { return spilled_bytes() <= kRecordBytes / 4; }));
  read_all(late);
  EXPECT_TRUE(run_until([this] { return spilled_bytes() == 0; }));
}

TEST_F(ConnectionTest, NothingIsSpilledEarlyWhileFastClientsReturnMemory) {
  exhaust_memory();
  Client& paused = fetch(connect(), {1, 300'000});
  Client& fast = connect();
  for (int round = 0; round < 3; ++round) {
    read_all(fetch(fast, {1, kRecordBytes}));
    pass(kSpillDelayWhileShort);
  }
  EXPECT_EQ(paused.fetch_memory_bytes(), 300'000U);
  pass(kSpillDelay / 4);
  EXPECT_EQ(paused.fetch_memory_bytes(), 0U);
}

TEST_F(ConnectionTest, AConnectionThatLingersHoldsNoFetchMemory) {
  Client& client = fetch(connect(), {1, 300'000});
  client.send(protocol::Bytes(4, std::byte{0xff}));
  ASSERT_TRUE(run_until([&] { return !client.is_open(); }));
  loop_.poll();
  ASSERT_EQ(running_count_, 1);
  EXPECT_EQ(budget_.used_bytes(), 0U);
}

TEST_F(ConnectionTest, AShutdownDoesNotWaitForAClientThatHasHungUpBehindItsRequests) {
  Client& draining = connect();
  Client& serving = connect();
  Client& present = connect();
  for (Client& client : clients_) {
    send_request(client);
    send_request(client);
    ASSERT_TRUE(run_until([&] { return client.connection->session().reader().has_waiting_request(); }));
    if (&client != &present) client.socket.shutdown(tcp::socket::shutdown_send);
    if (&client != &serving) client.connection->drain("shutdown");
  }
  pass(kParkedHangupCheckAfter + seconds(1));
  EXPECT_FALSE(draining.is_open());
  EXPECT_TRUE(serving.is_open());
  pass(kHalfClosedWaitMax);
  EXPECT_FALSE(serving.is_open());
  EXPECT_TRUE(present.is_open());
}

}  // namespace
}  // namespace braid::broker::connection_test
