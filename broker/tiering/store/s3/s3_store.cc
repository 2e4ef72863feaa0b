#include "broker/tiering/store/s3/s3_store.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <utility>

#include "broker/security/sasl/crypto.h"
#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_checks.h"
#include "broker/tiering/store/s3/s3_client.h"
#include "broker/transport/c_handle.h"
#include "protocol/base/crc32c.h"

namespace braid::broker {
namespace {

/// The value of the Content-MD5 header, which is the one checksum that every S3 server verifies.
class ContentMd5 {
 public:
  void add(protocol::ByteView bytes) { ok_ = ok_ && EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1; }

  ObjectResult<std::string> finish(std::string_view verb, std::string_view key) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
    unsigned size = 0;
    if (!ok_ || EVP_DigestFinal_ex(context_.get(), digest.data(), &size) != 1)
      return object_error(ObjectErrorCause::kRejected, verb, key, "OpenSSL does not provide MD5");
    return sasl_base64(std::as_bytes(std::span(digest).first(size)));
  }

 private:
  CHandle<EVP_MD_CTX, EVP_MD_CTX_free> context_{EVP_MD_CTX_new()};
  bool ok_ = context_ && EVP_DigestInit_ex(context_.get(), EVP_md5(), nullptr) == 1;
};

/// Sends a source again after its checksum was computed. It withholds the last piece if the content has changed, so
/// that not even a server that ignores the checksum stores it.
class RepeatedObjectSource {
 public:
  RepeatedObjectSource(ObjectSource& source, std::uint32_t crc) : source_(source), expected_crc_(crc) {}

  HttpUpload begin() {
    source_.rewind();
    unsent_bytes_ = source_.size_bytes();
    crc_ = 0;
    return {unsent_bytes_, [this] { return next(); }};
  }

  /// Empty unless the source has failed.
  const std::string& problem() const { return problem_; }

 private:
  protocol::Result<protocol::ByteView> next() {
    const Outcome<protocol::ByteView> piece = source_.next();
    if (piece.has_value() && !piece->empty() && piece->size() <= unsent_bytes_) {
      unsent_bytes_ -= piece->size();
      crc_ = protocol::crc32c(*piece, crc_);
      if (unsent_bytes_ > 0 || crc_ == expected_crc_) return *piece;
    }
    problem_ = piece.has_error() ? piece.error().message : "the content changed while it was read";
    return boost::system::errc::make_error_code(kS3UploadAbandoned);
  }

  ObjectSource& source_;
  const std::uint32_t expected_crc_;
  std::uint64_t unsent_bytes_ = 0;
  std::uint32_t crc_ = 0;
  std::string problem_;
};

ObjectError s3_object_error(const S3Problem& problem, std::string_view verb, std::string_view key) {
  if (problem.cause != ObjectErrorCause::kNotFound) return object_error(problem.cause, verb, key, problem.reason);
  if (verb == "read") return object_error(problem.cause, verb, key, kObjectIsMissing);
  return object_error(ObjectErrorCause::kRejected, verb, key, problem.reason + "; check remote.storage.s3.path.style");
}

/// Keeps a parsed response. A malformed one is retried, because a proxy may have damaged it.
template <class T>
std::optional<S3Problem> keep_s3_result(Outcome<T> parsed, T& result) {
  if (parsed.has_error()) return S3Problem{ObjectErrorCause::kUnavailable, parsed.error().message};
  result = *std::move(parsed);
  return std::nullopt;
}

class S3ObjectStore final : public ObjectStore {
 public:
  S3ObjectStore(S3Settings settings, std::shared_ptr<HttpCaller> http, const protocol::Clock& clock)
      : client_(std::move(settings), std::move(http), clock) {}

  ObjectResult<> put(const std::string& key, ObjectSource& source) override {
    TRY_DO(require_object_key("write", key));
    if (source.size_bytes() > kS3PutBytesMax)
      return object_error(ObjectErrorCause::kRejected, "write", key, "it is larger than 5 GiB");
    ContentMd5 md5;
    std::uint32_t crc = 0;
    TRY_DO(read_object_source(key, source, [&](protocol::ByteView piece) -> ObjectResult<> {
      if (client_.cancelled()) return cancelled_object_call("write", key);
      md5.add(piece);
      crc = protocol::crc32c(piece, crc);
      return {};
    }));
    S3Call call{{.method = "PUT", .path = path_of(key), .headers = settings().put_headers, .streams_body = true}};
    TRY(call.request.headers["content-md5"], md5.finish("write", key));
    call.request.headers["content-type"] = "application/octet-stream";
    RepeatedObjectSource repeated(source, crc);
    call.upload = [&] { return repeated.begin(); };
    call.accept = [](const HttpCallReply& reply) -> std::optional<S3Problem> {
      if (!reply.header("etag").empty()) return std::nullopt;
      return S3Problem{ObjectErrorCause::kRejected, "the response has no ETag; check remote.storage.s3.endpoint"};
    };
    const std::optional<S3Problem> problem = client_.send(call);
    if (!problem) return {};
    if (problem->cause == ObjectErrorCause::kSource)
      return object_error(problem->cause, "write", key, repeated.problem());
    return s3_object_error(*problem, "write", key);
  }

  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override {
    TRY_DO(require_object_key("read", key));
    range.at = std::min(range.at, kS3ObjectBytesMax);
    range.bytes = std::clamp<std::uint64_t>(range.bytes, 1, kS3ObjectBytesMax);
    ObjectPart part;
    S3Call call{{.method = "GET", .path = path_of(key)}, range.bytes + kS3ShortResponseBytesMax};
    call.request.headers["range"] = fmt::format("bytes={}-{}", range.at, range.at + range.bytes - 1);
    call.accept = [&](HttpCallReply& reply) { return keep_s3_result(s3_object_part(std::move(reply), range), part); };
    const std::optional<S3Problem> problem = client_.send(call);
    if (!problem) return part;
    if (problem->code != "InvalidRange") return s3_object_error(*problem, "read", key);
    // The range starts at or after the end, and not every server says where that is.
    if (range.at == 0) return ObjectPart{};
    TRY(const ObjectPart first_byte, get(key, {0, 1}));
    if (first_byte.object_bytes > range.at)
      return object_error(ObjectErrorCause::kUnavailable, "read", key, "it was replaced while it was read");
    return ObjectPart{{}, first_byte.object_bytes};
  }

  ObjectResult<> remove(std::span<const std::string> keys) override {
    for (const std::string& key : keys) TRY_DO(require_object_key("remove", key));
    while (!keys.empty()) {
      const std::size_t count = removes_many_ ? std::min(keys.size(), kObjectPageEntriesMax) : 1;
      TRY(const bool removed, count == 1 ? remove_one(keys.front()) : remove_many(keys.first(count)));
      if (removed) keys = keys.subspan(count);
    }
    return {};
  }

  ObjectResult<ObjectPage> list(const ObjectQuery& query) override {
    TRY_DO(require_object_prefix(query.prefix));
    ObjectPage page;
    S3Call call{{.method = "GET", .path = bucket_path()}, kS3LongResponseBytesMax};
    call.request.query = {{"list-type", "2"}, {"prefix", settings().prefix + query.prefix}};
    if (!query.recursive) call.request.query["delimiter"] = "/";
    if (!query.continuation.empty()) call.request.query["continuation-token"] = query.continuation;
    call.accept = [&](const HttpCallReply& reply) {
      return keep_s3_result(s3_object_page(reply.text(), settings().prefix, query), page);
    };
    if (const std::optional<S3Problem> problem = client_.send(call))
      return s3_object_error(*problem, "list", query.prefix);
    return page;
  }

  void cancel() override { client_.cancel(); }
  std::string url() const override { return settings().url; }

 private:
  const S3Settings& settings() const { return client_.settings(); }
  std::string bucket_path() const { return settings().bucket_path.empty() ? "/" : settings().bucket_path; }
  std::string path_of(const std::string& key) const { return settings().bucket_path + "/" + settings().prefix + key; }

  ObjectResult<bool> remove_one(const std::string& key) {
    S3Call call{{.method = "DELETE", .path = path_of(key)}};
    call.accept = [](const HttpCallReply& /*reply*/) { return std::optional<S3Problem>(); };
    const std::optional<S3Problem> problem = client_.send(call);
    if (problem && problem->cause != ObjectErrorCause::kNotFound) return s3_object_error(*problem, "remove", key);
    return true;
  }

  /// Returns false if the server has no DeleteObjects or refuses its body, so that the keys must be removed one by one.
  ObjectResult<bool> remove_many(std::span<const std::string> keys) {
    S3Call call{{.method = "POST", .path = bucket_path(), .body = s3_removal_document(settings().prefix, keys)},
                kS3LongResponseBytesMax};
    call.request.query["delete"] = "";
    ContentMd5 md5;
    md5.add(protocol::as_bytes(call.request.body));
    TRY(call.request.headers["content-md5"], md5.finish("remove", keys.front()));
    call.request.headers["content-type"] = "application/xml";
    call.accept = [](const HttpCallReply& reply) { return s3_removal_problem(reply.text()); };
    const std::optional<S3Problem> problem = client_.send(call);
    if (!problem) return true;
    for (const std::string_view code : {"NotImplemented", "MethodNotAllowed", "EntityTooLarge", "QuotaExceeded"})
      if (problem->code == code) return removes_many_ = false;
    const auto named =
        std::ranges::find_if(keys, [&](const std::string& key) { return settings().prefix + key == problem->key; });
    return s3_object_error(*problem, "remove", named == keys.end() ? keys.front() : *named);
  }

  S3Client client_;
  std::atomic<bool> removes_many_ = true;
};

}  // namespace

std::unique_ptr<ObjectStore> make_s3_store(S3Settings settings, std::shared_ptr<HttpCaller> http,
                                           const protocol::Clock& clock) {
  return std::make_unique<S3ObjectStore>(std::move(settings), std::move(http), clock);
}

}  // namespace braid::broker
