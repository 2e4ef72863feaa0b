#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/dispatch.h"
#include "broker/api/request.h"
#include "broker/config/settings.h"
#include "broker/net/connection_context.h"
#include "broker/net/login.h"
#include "broker/net/request_pipeline.h"
#include "broker/net/request_reader.h"
#include "broker/net/transfer_rate.h"
#include "broker/runtime/client_account.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The state of a connection. It only moves down this list, and requests start only in the first state.
enum class ConnectionState : std::uint8_t {
  kServing,
  kHandingOver,  // another broker has opened a replication stream, and gets the socket once the response is sent
  kDraining,     // the connection closes once all responses are sent
  kHalfClosed,   // the same, because the client has closed its sending side
  kRejecting,    // a request was invalid, and the connection ends once the pipelined requests before it have completed
  kEnded,        // the socket closes after one more attempt to send the responses that are ready
  kClosed,       // nothing more is read or sent
};

/// Why a connection closes.
struct Ending {
  bool misbehaved = false;  // the client sent what can't be answered; worth a line in the log
  std::string reason;
  protocol::Instant not_before = {};  // the last response and the close wait for this, to slow password guessing
};

/// A connection without its socket. It passes frames from a RequestReader through the Login into a RequestPipeline, and
/// owns the connection's state and clocks. Whoever owns the socket does what the session says. One thread. The settings
/// and the dispatcher must outlive each call.
class Session {
 public:
  Session(const ConnectionSettings& settings, Dispatcher& dispatcher, protocol::Instant now);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// Before the first byte: where completions are sent, and who the client is.
  void identify(ReplyAddress address, Peer peer);
  /// For a listener with TLS or SASL, before the first byte. The arguments are those of Login.
  void require_login(const ListenerSecurity& security, std::shared_ptr<ByteBudget> login_bytes, Workers* workers);
  /// `subject` is that of the client's certificate, if it sent one.
  void tls_established(const std::optional<std::string>& subject, protocol::Instant now);

  /// Whether the socket may be read.
  bool wants_input() const { return takes_requests() && !reader_.has_waiting_request(); }
  /// Reserves the memory for the next read. After false, the caller queues for the reader's lacking_bytes().
  bool take_memory(protocol::Instant now);
  void took_memory(std::size_t bytes, protocol::Instant now);
  /// These start the requests that the input completes. It is in the reader's own room, or in `bytes`.
  void received_in_room(std::size_t bytes, protocol::Instant now);
  void received_elsewhere(protocol::MutableBytes bytes, protocol::Instant now);
  /// Starts the requests that wait, as far as they may.
  void resume(protocol::Instant now);
  void complete(ReplySlot slot, Completion completion, protocol::Instant now);
  /// This many bytes of the gathered responses have left. It also resumes.
  void sent(std::size_t bytes, protocol::Instant now);

  /// Whether a request waits for a new turn, or for client().muted_until. resume() must be called then.
  bool needs_turn() const { return reader_.has_waiting_request() && !pipeline_.has_turn() && takes_requests(); }
  bool is_muted() const { return reader_.rest() == RequestReader::Rest::kMuted && takes_requests(); }

  // These change the state. The reason of the latest state stays.
  void drain(std::string reason) { enter(ConnectionState::kDraining, {false, std::move(reason)}); }
  /// The client has closed its sending side.
  void end_input();
  void end(Ending ending);
  /// Ends it because the client is gone or is given up. In the middle of a request, that is misbehaviour.
  void break_off(std::string reason);
  /// Ends it, and counts a failed authentication.
  void fail_login(std::string reason);
  /// Frees the input. Requests that are running still complete.
  void close();

  /// The client has closed its sending side, though maybe behind requests that wait. This cuts the waits of its fetches
  /// short, and closes its share sessions.
  void note_hang_up() { client_.connection_token.reset(); }

  ConnectionState state() const { return state_; }
  /// Null before kEnded.
  const Ending* ending() const { return state_ >= ConnectionState::kEnded ? &ending_ : nullptr; }
  /// Whether it takes no more requests, and has sent all responses.
  bool drained() const { return state_ != ConnectionState::kServing && pipeline_.replies().in_flight() == 0; }

  /// When it should be ended as idle if nothing happens before; none: never.
  std::optional<protocol::Instant> deadline() const;
  /// The time of the last whole request or of the last progress of a response, or the end of a throttle.
  protocol::Instant active_at() const { return std::max(active_at_, client_.muted_until); }
  /// Whether no request is in flight or waits to start.
  bool is_idle() const { return !reader_.has_waiting_request() && pipeline_.replies().in_flight() == 0; }
  /// Whether the client holds memory, with a partial request or with unsent responses, and transfers too slowly. Asked
  /// only while others need that memory.
  bool sends_too_slowly(protocol::Instant now);
  bool reads_too_slowly(protocol::Instant now);
  /// The broker has kept the client waiting, so its transfer rate is measured anew.
  void restart_rate(protocol::Instant now) { rate_.restart(now); }

  RequestReader& reader() { return reader_; }
  const RequestReader& reader() const { return reader_; }
  RequestPipeline& pipeline() { return pipeline_; }
  const RequestPipeline& pipeline() const { return pipeline_; }
  const ReplyQueue& replies() const { return pipeline_.replies(); }
  /// Null on a PLAINTEXT listener.
  const Login* login() const { return login_.get(); }
  const Peer& peer() const { return peer_; }
  const ClientFacts& client() const { return client_; }
  /// Null before identify().
  const SharedAccount& account() const { return account_; }

 private:
  bool takes_requests() const { return state_ == ConnectionState::kServing && pipeline_.has_room(); }
  bool is_logging_in() const { return login_ && login_->is_pending(); }
  /// Whether memory is held until the client sends the rest of a request, or until it reads its responses.
  bool owes_request() const;
  bool owes_reading() const;

  void run_round(protocol::MutableBytes input, protocol::Instant now);
  RequestReader::Rest start_requests(protocol::Instant now);
  void start(const ReceivedRequest& request, protocol::Instant now);
  void apply(Login::Progress progress, protocol::Instant now);
  void reject_length(std::int32_t claimed_bytes);
  void reject(std::string reason);
  Ending broken_off(std::string reason) const;
  void enter(ConnectionState state, Ending ending);

  const ConnectionSettings& settings_;
  Dispatcher& dispatcher_;
  Peer peer_;
  ClientFacts client_;
  SharedAccount account_;
  std::unique_ptr<Login> login_;  // before the reader, which may hold its memory
  RequestReader reader_;
  RequestPipeline pipeline_;

  ConnectionState state_ = ConnectionState::kServing;
  Ending ending_;  // of the state
  TransferRate rate_;
  protocol::Instant active_at_;
  std::optional<std::chrono::milliseconds> idle_max_;  // may be shorter before the first request
};

}  // namespace braid::broker
