#pragma once

#include <boost/system/result.hpp>
#include <concepts>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/runtime/outcome.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

class Config;

enum class ObjectErrorCause {
  kNotFound,     // the store works, and has no object with this key
  kUnavailable,  // a timeout, a lost connection or a server error; a later call may succeed
  kCancelled,    // ObjectStore::cancel() was called
  kSource,       // the source of a put failed, or did not yield the same bytes each time
  kDamaged,      // the content fails its checks; reported by the readers of objects, never by a store
  // The causes below persist until an operator corrects something.
  kBucket,       // the bucket or directory does not exist
  kCredentials,  // there are no credentials, or they are wrong or lack a permission
  kRegion,       // the bucket is in another region
  kClock,        // the clocks of this host and of the store differ too much
  kRejected,     // any other refusal, such as a full store, an object that is too large or an untrusted certificate
};

/// A value for a metric label, such as "not_found".
std::string_view to_text(ObjectErrorCause cause);

struct ObjectError {
  ObjectErrorCause cause = ObjectErrorCause::kUnavailable;
  std::string key = {};      // or the prefix of a listing
  std::string message = {};  // names the operation, the key and the reason; printable, and free of secrets

  bool not_found() const { return cause == ObjectErrorCause::kNotFound; }
  bool transient() const { return cause == ObjectErrorCause::kUnavailable; }
  Failure failure() const { return {message, transient()}; }
};

/// An error with the message "cannot VERB object 'KEY': REASON".
ObjectError object_error(ObjectErrorCause cause, std::string_view verb, std::string_view key, std::string_view reason);

/// A value or an ObjectError. It works with TRY and TRY_DO. `return {};` is success without a value.
template <class T = void>
class [[nodiscard]] ObjectResult : public boost::system::result<T, ObjectError> {
 public:
  using Base = boost::system::result<T, ObjectError>;

  ObjectResult() = default;
  // NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload): both are returned without a cast.
  ObjectResult(ObjectError error) : Base(boost::system::in_place_error, std::move(error)) {}
  template <std::convertible_to<T> Value>
  ObjectResult(Value&& given) : Base(boost::system::in_place_value, std::forward<Value>(given)) {}
  // NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)
};

/// The content of an object that is being stored. A put reads it several times (for the checksum, and for each
/// attempt), always from the beginning and on the calling thread. Every pass must yield the same size_bytes() bytes.
class ObjectSource {
 public:
  virtual ~ObjectSource() = default;

  virtual std::uint64_t size_bytes() const = 0;
  /// Starts a pass. It is also called before the first one.
  virtual void rewind() = 0;
  /// The next piece, which is valid until the next call. It is empty at the end.
  virtual Outcome<protocol::ByteView> next() = 0;
};

struct ObjectRange {
  std::uint64_t at = 0;
  std::uint64_t bytes = 0;  // at least 1
};

struct ObjectPart {
  protocol::Bytes bytes = {};      // fewer than requested, or none, only where the object ends
  std::uint64_t object_bytes = 0;  // the size of the whole object
  bool range_ignored = false;      // the server sent the whole object instead, which works only for small ones
};

struct ListedObject {
  std::string key = {};
  std::uint64_t size_bytes = 0;
  bool operator==(const ListedObject&) const = default;
};

struct ObjectQuery {
  std::string prefix = {};        // empty, or ends in a slash
  bool recursive = true;          // if false, keys with a further slash are reported as folders
  std::string continuation = {};  // from the previous page
};

/// Stores order their listings differently, and a page may be empty although more follow.
struct ObjectPage {
  std::vector<ListedObject> objects = {};
  std::vector<std::string> folders = {};  // whole prefixes, each ending in a slash
  std::string continuation = {};          // empty on the last page
};

/// A bucket or a directory. Keys are relative to the prefix in its URL, and must satisfy is_object_key(). No key may be
/// a folder of another key.
///
/// Any number of threads may call it at once. Calls block, so they never run on an event loop. Each call retries
/// transient errors a few times, and returns in bounded time.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  /// Stores the object durably and atomically, and replaces any object with that key. After an error the object may
  /// exist, or may still appear later.
  virtual ObjectResult<> put(const std::string& key, ObjectSource& source) = 0;
  virtual ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) = 0;
  /// Takes any number of keys. A missing object is not an error. After an error any of the objects may be gone.
  virtual ObjectResult<> remove(std::span<const std::string> keys) = 0;
  virtual ObjectResult<ObjectPage> list(const ObjectQuery& query) = 0;

  /// Makes the calls in progress, and all later ones, fail promptly with kCancelled. Does not block.
  virtual void cancel() = 0;
  /// The URL, for messages.
  virtual std::string url() const = 0;
};

/// Whether `key` has at most 700 bytes of printable ASCII, in slash-separated parts of 1 to 200 bytes that do not start
/// with a dot.
bool is_object_key(std::string_view key);

ObjectResult<> put_object(ObjectStore& store, const std::string& key, protocol::ByteView content);
/// Reads a whole object with one request. Fails with kRejected if it has more than `bytes_max` bytes.
ObjectResult<protocol::Bytes> get_object(ObjectStore& store, const std::string& key, std::uint64_t bytes_max);
/// Joins all pages and sorts them. Fails with kRejected if there are more than `entries_max` entries.
ObjectResult<ObjectPage> list_objects(ObjectStore& store, ObjectQuery query, std::size_t entries_max);

/// Writes, reads, lists and removes a small object in `folder`, which ends in a slash and belongs to this broker alone.
/// It makes every kind of request that reads and restores depend on, and checks each response.
/// The cause of the error tells a wrong bucket, credentials, region or clock apart.
ObjectResult<> probe_object_store(ObjectStore& store, const std::string& folder);

/// The store that `remote.storage.url` and `remote.storage.s3.*` describe, or null if the URL is not set. It fails only
/// on a wrong configuration, and contacts no server.
Outcome<std::shared_ptr<ObjectStore>> open_object_store(const Config& config);

/// The same for `remote.restore.url`, where the keys `remote.restore.s3.*` override their counterparts. This store
/// refuses put() and remove() with kRejected.
Outcome<std::shared_ptr<ObjectStore>> open_restore_store(const Config& config);

}  // namespace braid::broker
