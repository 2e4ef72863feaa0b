#include "broker/net/session.h"

#include <variant>

#include "broker/limits.h"
#include "broker/net/broker_requests.h"
#include "broker/net/limits.h"
#include "broker/security/sasl/authentication.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

using protocol::Instant;

Session::Session(const ConnectionSettings& settings, Dispatcher& dispatcher, Instant now)
    : settings_(settings),
      dispatcher_(dispatcher),
      reader_(dispatcher.request_bytes(), settings.frame_bytes_max),
      pipeline_(dispatcher, client_),
      active_at_(now),
      idle_max_(settings.idle_max) {
  if (settings.first_request_max && (!idle_max_ || *settings.first_request_max < *idle_max_))
    idle_max_ = settings.first_request_max;
}

void Session::identify(ReplyAddress address, Peer peer) {
  pipeline_.set_address(std::move(address));
  peer_ = std::move(peer);
  client_.listener = peer_.listener;
  client_.host = peer_.address;
  client_.port = peer_.port;
  account_ = std::make_shared<ClientAccount>();
  account_->set_user(client_.listener, {});
}

void Session::require_login(const ListenerSecurity& security, std::shared_ptr<ByteBudget> login_bytes,
                            Workers* workers) {
  login_ = std::make_unique<Login>(security, std::move(login_bytes), workers, dispatcher_.clock(), client_);
  reader_.set_limits(login_->memory(), security.sasl ? security.sasl->frame_bytes_max : settings_.frame_bytes_max);
}

void Session::tls_established(const std::optional<std::string>& subject, Instant now) {
  apply(login_->accept_tls(subject), now);
}

void Session::apply(Login::Progress progress, Instant now) {
  switch (progress) {
    case Login::Progress::kNone:
      return;
    case Login::Progress::kSucceeded:
      if (account_) account_->set_user(client_.listener, client_.principal);
      return reader_.set_limits(dispatcher_.request_bytes(), settings_.frame_bytes_max);
    case Login::Progress::kFailed:
      return end({true, login_->failure(), now + login_->failure_delay()});
  }
}

bool Session::take_memory(Instant now) {
  if (is_logging_in()) return true;  // Login::holds_too_much() applies instead
  const bool is_in_frame = reader_.has_partial_frame();
  if (is_in_frame && reader_.lacking_bytes() == 0) return true;
  if (!reader_.reserve()) {
    if (!is_on_inter_broker_listener(dispatcher_.node(), client_)) return false;
    const bool may_be_broker =
        is_in_frame ? peer_.is_on_broker_listener || begins_broker_request(reader_.kept()) : replies().in_flight() == 0;
    if (!may_be_broker || !reader_.reserve_beyond_limit()) return false;
  }
  if (!owes_reading()) rate_.restart(now);
  return true;
}

void Session::took_memory(std::size_t bytes, Instant now) {
  reader_.add_reserved(bytes);
  if (!owes_reading()) rate_.restart(now);
}

void Session::received_in_room(std::size_t bytes, Instant now) {
  rate_.add(bytes);
  reader_.filled(bytes);
  run_round({}, now);
}

void Session::received_elsewhere(protocol::MutableBytes bytes, Instant now) {
  rate_.add(bytes.size());
  run_round(bytes, now);
}

void Session::resume(Instant now) {
  if (reader_.has_waiting_request() && takes_requests()) run_round({}, now);
}

void Session::run_round(protocol::MutableBytes input, Instant now) {
  reader_.begin_round(input);
  const RequestReader::Rest rest = start_requests(now);
  if (state_ >= ConnectionState::kRejecting) return reader_.discard();
  reader_.end_round(rest, now);
  if (login_ && login_->holds_too_much(reader_.held_bytes()))
    fail_login("too many large requests from clients that have not authenticated");
}

RequestReader::Rest Session::start_requests(Instant now) {
  using Rest = RequestReader::Rest;
  // Some clients send a request right behind their last SASL message.
  while (state_ == ConnectionState::kServing && !(login_ && login_->is_in_round())) {
    const protocol::Split split = reader_.peek();
    if (const auto* bad = std::get_if<protocol::BadFrame>(&split)) {
      reject_length(bad->claimed_bytes);
      break;
    }
    // The rest of a partial frame stays in the socket too, or throttled clients could hold all request memory.
    if (pipeline_.is_muted(now)) return Rest::kMuted;
    const auto* frame = std::get_if<protocol::Frame>(&split);
    if (frame == nullptr) return Rest::kIncomplete;
    if (!pipeline_.has_room() || !pipeline_.may_start(frame->body)) break;
    const ReceivedRequest request = reader_.pop(*frame, now);
    if (!login_ || login_->admit(request, pipeline_, now)) start(request, now);
    if (login_) apply(login_->poll(), now);
  }
  return Rest::kBlocked;
}

void Session::start(const ReceivedRequest& request, Instant now) {
  active_at_ = now;
  if (is_stream_request(dispatcher_.node(), request.frame)) {
    StreamResponse response = answer_stream_request(dispatcher_.node(), client_, request.frame);
    pipeline_.complete(pipeline_.reserve(), std::move(response.reply), now);
    if (response.is_allowed)
      return enter(ConnectionState::kHandingOver, {false, "it sent data before its stream began"});
    return end({true, "a replication stream needs the inter-broker listener and the ClusterAction permission"});
  }
  if (!is_logging_in()) reader_.expect_frames_of(request.frame.size());
  if (account_) account_->begin_request();
  if (std::optional<Refusal> refusal = pipeline_.start(request, now)) return reject(std::move(refusal->reason));
  idle_max_ = settings_.idle_max;
}

void Session::complete(ReplySlot slot, Completion completion, Instant now) {
  active_at_ = now;
  if (replies().queued_bytes() == 0 && !owes_request()) rate_.restart(now);
  if (std::optional<Refusal> refusal = pipeline_.complete(slot, std::move(completion), now))
    reject(std::move(refusal->reason));
  if (state_ == ConnectionState::kRejecting && !pipeline_.has_running()) end(ending_);
  if (login_) apply(login_->poll(), now);
}

void Session::sent(std::size_t bytes, Instant now) {
  rate_.add(bytes);
  if (pipeline_.sent(bytes, now) > 0 || bytes >= kResponseProgressBytesMin) active_at_ = now;
  resume(now);
}

void Session::reject_length(std::int32_t claimed_bytes) {
  std::string reason = "invalid request size of " + std::to_string(claimed_bytes) + " bytes";
  switch (protocol::guess_foreign_protocol(claimed_bytes)) {
    case protocol::ForeignProtocol::kHttp:
      reason += ", which looks like HTTP";
      break;
    case protocol::ForeignProtocol::kTls:
      reason += ", which looks like TLS: the client expects an encrypted listener";
      break;
    case protocol::ForeignProtocol::kNone:
      if (is_logging_in()) reason += " before authentication (sasl.server.max.receive.size)";
      break;
  }
  if (is_logging_in()) return fail_login(std::move(reason));
  reject(std::move(reason));
}

// Without their responses, the client would send the earlier requests again, although they have taken effect.
void Session::reject(std::string reason) {
  enter(ConnectionState::kRejecting, {true, std::move(reason)});
  if (!pipeline_.is_pipelined() || !pipeline_.has_running()) end(ending_);
}

void Session::end(Ending ending) {
  // A client whose token was rejected may leave before the exchange has formally failed.
  if (login_ && !login_->failure().empty()) ending = {true, login_->failure(), ending.not_before};
  enter(ConnectionState::kEnded, std::move(ending));
}

Ending Session::broken_off(std::string reason) const {
  const bool in_request = reader_.has_partial_frame();
  if (in_request) reason += ", in the middle of a request";
  return {in_request, std::move(reason)};
}

void Session::break_off(std::string reason) { end(broken_off(std::move(reason))); }

// The socket is read only while no request waits, so every whole request has started.
void Session::end_input() {
  enter(ConnectionState::kHalfClosed, broken_off("the client closed it"));
  reader_.discard();
  note_hang_up();
}

void Session::fail_login(std::string reason) {
  if (state_ >= ConnectionState::kEnded) return;
  login_->count_failure();
  end({true, std::move(reason)});
}

void Session::close() {
  end(ending_);
  state_ = ConnectionState::kClosed;
  reader_.discard();
}

void Session::enter(ConnectionState state, Ending ending) {
  if (state <= state_) return;
  state_ = state;
  ending_ = std::move(ending);
}

std::optional<Instant> Session::deadline() const {
  if (!idle_max_) return std::nullopt;
  return active_at() + *idle_max_;
}

bool Session::owes_request() const {
  return reader_.held_bytes() > kReceiveFirstBytes && reader_.lacking_bytes() == 0 && wants_input();
}

bool Session::owes_reading() const { return replies().queued_bytes() > kReceiveFirstBytes && replies().has_output(); }

bool Session::sends_too_slowly(Instant now) {
  if (owes_request()) return rate_.is_too_low(now);
  if (!owes_reading()) rate_.restart(now);  // the client's time begins when the broker reads from it
  return false;
}

bool Session::reads_too_slowly(Instant now) { return owes_reading() && rate_.is_too_low(now); }

}  // namespace braid::broker
