#include "broker/tiering/store/s3/s3_client.h"

#include <boost/beast/http/error.hpp>
#include <utility>

#include "broker/runtime/backoff.h"
#include "broker/runtime/random_uuid.h"
#include "broker/tiering/store/s3/credential_chain.h"
#include "broker/transport/transport_errc.h"
#include "storage/env/split_mix.h"

namespace braid::broker {
namespace {

S3Problem s3_transport_problem(const HttpUrl& server, const boost::system::error_code& error) {
  S3Problem problem{ObjectErrorCause::kRejected, server.authority + ": " + error.message()};
  if (is_certificate_error(error)) {
    problem.reason += "; see remote.storage.s3.ssl.truststore.location";
  } else if (error == make_error_code(TransportErrc::not_tls)) {
    problem.reason = server.authority + " does not use TLS; check remote.storage.s3.endpoint";
  } else if (error == boost::beast::http::error::body_limit) {
    problem.reason = "the response is larger than requested";
  } else if (error == boost::system::errc::make_error_code(kS3UploadAbandoned)) {
    problem.cause = ObjectErrorCause::kSource;
  } else {
    problem.cause = ObjectErrorCause::kUnavailable;
  }
  return problem;
}

}  // namespace

S3Client::S3Client(S3Settings settings, std::shared_ptr<HttpCaller> http, const protocol::Clock& clock)
    : settings_(std::move(settings)),
      http_(std::move(http)),
      clock_(clock),
      credentials_([this] { return find_aws_credentials(settings_.credentials, *http_, settings_.timeout); }, clock),
      jitter_seed_(std::hash<std::string>()(protocol::to_text(random_uuid()))) {}

std::optional<S3Problem> S3Client::send(const S3Call& call) {
  Backoff backoff(kS3FirstPause, kS3LongestPause);
  for (int attempts = 1; !cancelled_; ++attempts) {
    const Outcome<AwsCredentials> credentials = credentials_.get();
    std::optional<S3Problem> problem;
    if (credentials.has_error()) {
      const Failure& failure = credentials.error();
      problem = {failure.retriable ? ObjectErrorCause::kUnavailable : ObjectErrorCause::kCredentials, failure.message};
    } else {
      problem = attempt(call, *credentials);
      if (!problem) return std::nullopt;
      const std::string explanation =
          without_secrets(std::exchange(problem->explanation, {}),
                          {credentials->session_token, credentials->secret_access_key, credentials->access_key_id});
      if (!explanation.empty()) problem->reason.append(" (").append(explanation).append(")");
    }
    if (cancelled_) break;
    if (attempts == kS3AttemptsMax) return problem;
    const bool refused = problem->cause == ObjectErrorCause::kCredentials && credentials.has_value();
    if (refused && credentials_.replace(*credentials)) continue;
    if (problem->cause != ObjectErrorCause::kUnavailable) return problem;
    if (!http_->pause(with_jitter(backoff.next()))) break;
  }
  return S3Problem{ObjectErrorCause::kCancelled, "the store is closed"};
}

void S3Client::cancel() {
  cancelled_ = true;
  http_->cancel();
}

std::optional<S3Problem> S3Client::attempt(const S3Call& call, const AwsCredentials& credentials) {
  const S3Fields headers =
      sign_s3_request(call.request, settings_.server.authority, settings_.region, credentials, clock_.wall_now());
  const std::string target = s3_request_target(call.request);
  HttpCall sent{
      settings_.server,
      {call.request.method, target, {headers.begin(), headers.end()}, call.request.body, call.response_bytes_max},
      settings_.timeout};
  const HttpUpload upload = call.upload ? call.upload() : HttpUpload{};
  if (call.upload) sent.upload = &upload;
  protocol::Result<HttpCallReply> reply = http_->call(sent);
  if (reply.has_error()) return s3_transport_problem(settings_.server, reply.error());
  // The body of an object may be anything, but any other body may report an error in spite of the status.
  const bool is_object =
      call.request.headers.contains("range") && (reply->status != 200 || !reply->header("etag").empty());
  if (reply->status / 100 != 2 || (!is_object && is_s3_error_document(reply->text())))
    return s3_problem(*reply, clock_.wall_now());
  return call.accept(*reply);
}

/// Between half of the pause and all of it.
std::chrono::milliseconds S3Client::with_jitter(std::chrono::milliseconds pause) {
  const std::uint64_t saved =
      storage::SplitMix(jitter_seed_++).below(static_cast<std::uint64_t>(pause.count()) / 2 + 1);
  return pause - std::chrono::milliseconds(static_cast<std::int64_t>(saved));
}

}  // namespace braid::broker
