#include "broker/tiering/store/s3/s3_client.h"

#include <boost/beast/http/error.hpp>
#include <utility>

#include "broker/runtime/backoff.h"
#include "broker/runtime/random_uuid.h"
#include "broker/tiering/store/object_checks.h"
#include "broker/tiering/store/s3/credential_chain.h"
#include "broker/transport/transport_errc.h"
#include "storage/env/split_mix.h"

namespace braid::broker {
namespace {

S3Problem s3_transport_problem(const HttpUrl& server, const boost::system::error_code& error, bool has_range) {
  S3Problem problem{ObjectErrorCause::kRejected, server.authority + ": " + error.message()};
  if (is_certificate_error(error)) {
    problem.reason += "; see remote.storage.s3.ssl.truststore.location";
  } else if (error == boost::system::errc::protocol_not_supported) {
    problem.reason = server.authority + " needs TLS, but the trust store could not be loaded at startup";
  } else if (error == make_error_code(TransportErrc::not_tls)) {
    problem.reason = server.authority + " does not use TLS; check remote.storage.s3.endpoint";
  } else if (error == boost::beast::http::error::body_limit) {
    problem.reason = "the response is larger than requested";
    if (has_range) problem.reason.append(": ").append(kObjectRangeIsIgnored);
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
      credentials_([this] { return find_aws_credentials(settings_.credentials, *http_, settings_.timeout, clock_); },
                   clock),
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

protocol::Result<HttpCallReply> S3Client::exchange(const S3Call& call, const S3Hop& hop,
                                                   const AwsCredentials& credentials) {
  const S3Request& request = hop.request;
  const S3Fields headers =
      hop.is_presigned ? request.headers
                       : sign_s3_request(request, hop.server.authority, hop.region, credentials, clock_.wall_now());
  HttpCall sent{
      hop.server,
      {request.method, hop.server.target, {headers.begin(), headers.end()}, request.body, call.response_bytes_max},
      settings_.timeout};
  const HttpUpload upload = call.upload ? call.upload() : HttpUpload{};
  if (call.upload) sent.upload = &upload;
  return http_->call(sent);
}

// A redirect is valid for one request only, so each attempt begins at the configured endpoint.
std::optional<S3Problem> S3Client::attempt(const S3Call& call, const AwsCredentials& credentials) {
  S3Hop hop{settings_.server, settings_.region, call.request};
  hop.server.target = s3_request_target(call.request);
  const std::string_view object_path = std::string_view(call.request.path).substr(settings_.bucket_path.size());
  protocol::Result<HttpCallReply> reply = exchange(call, hop, credentials);
  for (int redirects = 0; reply.has_value() && is_s3_redirect(*reply); ++redirects) {
    Outcome<S3Hop> next = follow_s3_redirect(hop, *reply, object_path);
    if (next.has_error() || redirects == kS3RedirectsMax) {
      const std::string reason = next.has_error() ? next.error().message : "there are too many redirects";
      return S3Problem{.cause = ObjectErrorCause::kRejected,
                       .reason = reason + "; check remote.storage.s3.endpoint",
                       .explanation = describe_aws_refusal(*reply)};
    }
    hop = *std::move(next);
    reply = exchange(call, hop, credentials);
  }
  const bool has_range = call.request.headers.contains("range");
  if (reply.has_error()) return s3_transport_problem(hop.server, reply.error(), has_range);
  // The body of an object may be anything, but any other body may report an error in spite of the status.
  const bool is_object =
      has_range && (reply->status != 200 || !reply->header("etag").empty() || !reply->header("content-range").empty());
  if (reply->status / 100 != 2 || (!is_object && is_s3_error_document(reply->text())))
    return s3_problem(*reply, clock_.wall_now(), settings_.region);
  return call.accept(*reply);
}

/// Between half of the pause and all of it.
std::chrono::milliseconds S3Client::with_jitter(std::chrono::milliseconds pause) {
  const std::uint64_t saved =
      storage::SplitMix(jitter_seed_++).below(static_cast<std::uint64_t>(pause.count()) / 2 + 1);
  return pause - std::chrono::milliseconds(static_cast<std::int64_t>(saved));
}

}  // namespace braid::broker
