#pragma once

#include <atomic>
#include <boost/system/errc.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/tiering/store/s3/credential_cache.h"
#include "broker/tiering/store/s3/limits.h"
#include "broker/tiering/store/s3/redirect.h"
#include "broker/tiering/store/s3/responses.h"
#include "broker/tiering/store/s3/settings.h"

namespace braid::broker {

/// The error with which an upload ends its call for good. The cause of the problem is then kSource.
inline constexpr auto kS3UploadAbandoned = boost::system::errc::bad_message;

struct S3Call {
  S3Request request = {};
  std::size_t response_bytes_max = kS3ShortResponseBytesMax;
  /// Returns the streamed body for one attempt, if the request has one.
  std::function<HttpUpload()> upload = {};
  /// Takes a response with a status from 200 to 299. It is called again if the problem that it returns is transient.
  std::function<std::optional<S3Problem>(HttpCallReply&)> accept = {};
};

/// Signs and sends requests, follows their redirects, and retries them. Any thread.
class S3Client {
 public:
  /// The clock must outlive this object.
  S3Client(S3Settings settings, std::shared_ptr<HttpCaller> http, const protocol::Clock& clock);

  /// Returns the problem of the last attempt, without secrets, or nothing after a success.
  std::optional<S3Problem> send(const S3Call& call);
  void cancel();

  bool cancelled() const { return cancelled_; }
  const S3Settings& settings() const { return settings_; }

 private:
  std::optional<S3Problem> attempt(const S3Call& call, const AwsCredentials& credentials);
  protocol::Result<HttpCallReply> exchange(const S3Call& call, const S3Hop& hop, const AwsCredentials& credentials);
  std::chrono::milliseconds with_jitter(std::chrono::milliseconds pause);

  const S3Settings settings_;
  const std::shared_ptr<HttpCaller> http_;
  const protocol::Clock& clock_;
  AwsCredentialCache credentials_;
  std::atomic<std::uint64_t> jitter_seed_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace braid::broker
