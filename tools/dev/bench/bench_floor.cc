// The bare program of ./dev bench broker: what a server must do for a Produce and nothing else. One thread reads,
// checks each batch's CRC, copies it behind the one before, and answers; a second one writes what has gathered past the
// page cache into blocks that were written before, and syncs it for acks=all. No topics, no offsets, nothing is ever
// read again.
//
// Every other request is passed to a real broker, so that `braid bench` can create its topic.
//
// usage: bench_floor DIRECTORY PORT BROKER_PORT
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "protocol/messages/00_produce.h"
#include "protocol/messages/header_request.h"
#include "protocol/records/record_batch.h"
#include "storage/env/aligned_buffer.h"
#include "storage/env/posix_file_system.h"
#include "storage/threads/doorbell.h"
#include "tools/bench/client/frames.h"

namespace braid::bench {
namespace {

using protocol::Bytes;
using protocol::check;
using protocol::ProduceRequest;
using protocol::ProduceResponse;
using storage::kDirectAlignmentBytes;

constexpr std::size_t kGroupBytesMax = 32 << 20;
constexpr std::uint64_t kFileBytes = 256 << 20;

template <class T>
T must(protocol::Result<T> result) {
  check(result.has_value(), "the disk does what the floor asks");
  return *std::move(result);
}

sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  return address;
}

void send_all(int socket, ByteView bytes) {
  check(::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes), "a peer takes a whole frame");
}

void receive_all(int socket, protocol::MutableBytes bytes) {
  check(::recv(socket, bytes.data(), bytes.size(), MSG_WAITALL) == std::ssize(bytes), "the broker responds");
}

/// Sends a request to the broker and its response to the client. It blocks, but no measurement is under way then.
void forward(ByteView frame, std::uint16_t broker_port, int client_socket) {
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  check(socket >= 0, "there is a descriptor for the broker");
  const sockaddr_in address = loopback(broker_port);
  check(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "the broker listens");
  Bytes message(protocol::kFramePrefixBytes + frame.size());
  protocol::Writer out(message);
  out.i32(static_cast<std::int32_t>(frame.size()));
  std::ranges::copy(frame, message.data() + protocol::kFramePrefixBytes);
  send_all(socket, message);
  receive_all(socket, protocol::MutableBytes(message).first(protocol::kFramePrefixBytes));
  message.resize(protocol::kFramePrefixBytes + protocol::Reader(message).u32());
  receive_all(socket, protocol::MutableBytes(message).subspan(protocol::kFramePrefixBytes));
  ::close(socket);
  send_all(client_socket, message);
}

/// What is written at once: whole blocks, the first of which may hold the end of the group before.
struct Group {
  storage::AlignedBuffer memory = must(storage::AlignedBuffer::allocate(kGroupBytesMax));
  std::size_t begin = 0;  // the group before ended here
  std::size_t end = 0;
  bool syncs = false;
};

/// The second thread.
class Writer {
 public:
  /// `written` is an eventfd that is told once a group.
  Writer(storage::FileSystem& files, int written) : written_(written) {
    file_ = must(files.open("floor", {.mode = storage::OpenMode::kCreate, .direct = true}));
    const storage::AlignedBuffer zeros = must(storage::AlignedBuffer::allocate(1 << 20));
    for (std::uint64_t at = 0; at < kFileBytes; at += zeros.bytes().size())
      check(file_->write(at, zeros.bytes()).has_value(), "blocks can be prepared");
    check(file_->sync().has_value(), "blocks can be prepared");
    thread_ = std::thread([this] { run(); });
  }

  /// The group stays as it is until `written` is told.
  void write(const Group& group) {
    group_.store(&group);
    bell_.ring();
  }

 private:
  [[noreturn]] void run() {
    while (true) {
      bell_.look();
      const Group* const group = group_.exchange(nullptr);
      if (group == nullptr) {
        bell_.sleep(std::nullopt);
        continue;
      }
      const std::size_t bytes =
          (group->end + kDirectAlignmentBytes - 1) / kDirectAlignmentBytes * kDirectAlignmentBytes;
      if (at_ + bytes > kFileBytes) at_ = 0;
      check(file_->write(at_, group->memory.bytes().first(bytes)).has_value(), "the disk takes a group");
      if (group->syncs) check(file_->sync().has_value(), "the disk syncs a group");
      at_ += group->end / kDirectAlignmentBytes * kDirectAlignmentBytes;
      const std::uint64_t one = 1;
      check(::write(written_, &one, sizeof one) == sizeof one, "the loop can be told");
    }
  }

  const int written_;
  std::unique_ptr<storage::File> file_;
  std::uint64_t at_ = 0;
  storage::Doorbell bell_;
  std::atomic<const Group*> group_{nullptr};
  std::thread thread_;
};

struct Client {
  int socket = -1;
  Inbox inbox{/*encrypted=*/false};
  Bytes waiting_answers;  // of the group that gathers
  Bytes written_answers;  // of the group that is being written
};

/// The first thread.
class Floor {
 public:
  Floor(storage::FileSystem& files, std::uint16_t port, std::uint16_t broker_port)
      : events_(::epoll_create1(0)),
        written_(::eventfd(0, EFD_NONBLOCK)),
        broker_port_(broker_port),
        listener_(listen(port)),
        writer_(files, written_) {
    watch(written_, EPOLLIN, nullptr);
    watch(listener_, EPOLLIN, this);
    std::fputs("listening\n", stderr);
  }

  [[noreturn]] void run() {
    while (true) {
      std::array<epoll_event, 128> events;
      const int count = ::epoll_wait(events_, events.data(), events.size(), -1);
      for (int i = 0; i < count; ++i) handle(events[static_cast<std::size_t>(i)].data.ptr);
      if (!writes_ && gathering_->end > gathering_->begin) hand_over();
    }
  }

 private:
  static int listen(std::uint16_t port) {
    const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    check(socket >= 0, "there is a descriptor to listen on");
    const sockaddr_in address = loopback(port);
    const int yes = 1;
    check(::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
              ::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
              ::listen(socket, 128) == 0,
          "the port is free");
    return socket;
  }

  void watch(int descriptor, std::uint32_t events, void* what) const {
    epoll_event event{.events = events, .data = {.ptr = what}};
    check(::epoll_ctl(events_, EPOLL_CTL_ADD, descriptor, &event) == 0, "a descriptor can be watched");
  }

  void handle(void* what) {
    std::uint64_t told = 0;
    if (what == this) {
      clients_.push_back(std::make_unique<Client>());
      Client& client = *clients_.back();
      client.socket = ::accept(listener_, nullptr, nullptr);
      const int yes = 1;
      check(::setsockopt(client.socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) == 0, "answers leave at once");
      watch(client.socket, EPOLLIN | EPOLLET, &client);
    } else if (what == nullptr) {
      check(::read(written_, &told, sizeof told) == sizeof told, "the writer tells of a group");
      answer();
    } else {
      auto& client = *static_cast<Client*>(what);
      const auto on_frame = [&](ByteView frame) {
        if (protocol::Reader(frame).i16() == static_cast<std::int16_t>(ProduceRequest::kApiKey)) {
          take(client, frame);
        } else {
          forward(frame, broker_port_, client.socket);
        }
        return Outcome<>();
      };
      broker::SocketChannel channel(client.socket);
      if (client.inbox.receive(channel, on_frame).has_error()) ::close(std::exchange(client.socket, -1));
    }
  }

  void take(Client& client, ByteView frame) {
    arena_.reset();
    protocol::Reader in(frame);
    protocol::RequestHeader header;
    ProduceRequest request;
    const bool is_valid = protocol::decode(in, 2, arena_, header).has_value() &&
                          protocol::decode(in, header.request_api_version, arena_, request).has_value();
    check(is_valid, "a Produce request can be decoded");
    const auto topics = arena_.array<ProduceResponse::TopicProduceResponse>(request.topic_data.size());
    for (std::size_t i = 0; i < topics.size(); ++i) {
      const auto& asked = request.topic_data[i];
      const auto told = arena_.array<ProduceResponse::PartitionProduceResponse>(asked.partition_data.size());
      for (std::size_t place = 0; place < told.size(); ++place) {
        told[place].index = asked.partition_data[place].index;
        append(asked.partition_data[place].records.value_or(ByteView{}));
      }
      topics[i] = {asked.name, asked.topic_id, told};
    }
    gathering_->syncs = gathering_->syncs || request.acks != 1;
    ProduceResponse response;
    response.responses = topics;
    add_answer(client.waiting_answers, header, response);
  }

  void append(ByteView batch) {
    check(protocol::RecordBatch(batch).crc_matches(), "a batch is whole");
    check(gathering_->end + batch.size() <= kGroupBytesMax, "a group holds what is under way");
    std::memcpy(gathering_->memory.bytes().data() + gathering_->end, batch.data(), batch.size());
    gathering_->end += batch.size();
  }

  static void add_answer(Bytes& to, const protocol::RequestHeader& header, const ProduceResponse& response) {
    constexpr std::size_t kHeaderBytes = 5;  // correlation id, no tags
    const std::size_t size = kHeaderBytes + encoded_size(response, header.request_api_version);
    const std::size_t at = to.size();
    to.resize(at + protocol::kFramePrefixBytes + size);
    protocol::Writer out(protocol::MutableBytes(to).subspan(at));
    out.i32(static_cast<std::int32_t>(size));
    out.i32(header.correlation_id);
    out.unsigned_varint(0);
    encode(response, header.request_api_version, out);
  }

  void hand_over() {
    for (const auto& client : clients_) std::swap(client->waiting_answers, client->written_answers);
    Group& next = *std::exchange(gathering_, writes_to_);
    writes_to_ = &next;
    writes_ = true;
    const std::size_t partial = next.end % kDirectAlignmentBytes;
    std::ranges::copy(next.memory.bytes().subspan(next.end - partial, partial), gathering_->memory.bytes().begin());
    gathering_->begin = gathering_->end = partial;
    gathering_->syncs = false;
    writer_.write(next);
  }

  void answer() {
    writes_ = false;
    for (const auto& client : clients_) {
      Bytes& answers = client->written_answers;
      if (answers.empty()) continue;
      const auto size = static_cast<ssize_t>(answers.size());
      check(client->socket < 0 || ::send(client->socket, answers.data(), answers.size(), MSG_NOSIGNAL) == size,
            "a client takes its answers");
      answers.clear();
    }
    // Who is gone takes no more time from the others.
    std::erase_if(clients_, [](const auto& client) { return client->socket < 0 && client->waiting_answers.empty(); });
  }

  const int events_;
  const int written_;
  const std::uint16_t broker_port_;
  const int listener_;
  Writer writer_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::array<Group, 2> groups_;
  Group* gathering_ = &groups_[0];
  Group* writes_to_ = &groups_[1];
  bool writes_ = false;
  protocol::Arena arena_;
};

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) {
  if (count != 4) {
    std::fprintf(stderr, "usage: bench_floor DIRECTORY PORT BROKER_PORT\n");
    return 2;
  }
  const auto files = braid::storage::open_posix_file_system(words[1]);
  braid::protocol::check(files.has_value(), "the directory can be opened");
  const auto port = [words](int index) { return static_cast<std::uint16_t>(std::strtol(words[index], nullptr, 10)); };
  braid::bench::Floor(**files, port(2), port(3)).run();
}
