#include "broker/testing/memory_object_store.h"

#include <algorithm>
#include <array>

#include "broker/tiering/store/object_checks.h"

namespace braid::broker {
namespace {

ObjectError memory_store_error(ObjectErrorCause cause, ObjectCall call, const std::string& key,
                               std::string_view reason) {
  constexpr std::array kVerbs{"write", "read", "remove", "list"};
  return object_error(cause, kVerbs.at(static_cast<std::size_t>(call)), key, reason);
}

ObjectResult<> memory_store_response(ObjectFault fault, ObjectCall call, const std::string& key) {
  if (fault == ObjectFault::kNone || fault == ObjectFault::kDamage || fault == ObjectFault::kMissing) return {};
  return memory_store_error(ObjectErrorCause::kUnavailable, call, key, "the request timed out");
}

ObjectResult<protocol::Bytes> read_source_once(const std::string& key, ObjectSource& source) {
  protocol::Bytes content;
  TRY_DO(read_object_source(key, source, [&](protocol::ByteView piece) -> ObjectResult<> {
    content.insert(content.end(), piece.begin(), piece.end());
    return {};
  }));
  return content;
}

}  // namespace

void MemoryBucket::set_fault_plan(FaultPlan plan) {
  const std::scoped_lock lock(mutex_);
  plan_ = std::move(plan);
}

void MemoryBucket::begin_outage(ObjectErrorCause cause) {
  const std::scoped_lock lock(mutex_);
  outage_ = cause;
}

void MemoryBucket::end_outage() {
  const std::scoped_lock lock(mutex_);
  outage_.reset();
}

void MemoryBucket::set_stalled(bool stalled) {
  const std::scoped_lock lock(mutex_);
  stalled_ = stalled;
  resumed_.notify_all();
}

void MemoryBucket::deliver_late_calls() {
  const std::scoped_lock lock(mutex_);
  for (auto& [key, content] : late_) apply(key, std::move(content));
  late_.clear();
}

void MemoryBucket::set_page_entries_max(std::size_t count) {
  const std::scoped_lock lock(mutex_);
  page_entries_max_ = count;
}

std::vector<std::string> MemoryBucket::keys(const std::string& prefix) const {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> found;
  for (auto it = objects_.lower_bound(prefix); it != objects_.end() && it->first.starts_with(prefix); ++it)
    found.push_back(it->first);
  return found;
}

std::optional<protocol::Bytes> MemoryBucket::find(const std::string& key) const {
  const std::scoped_lock lock(mutex_);
  const auto found = objects_.find(key);
  if (found == objects_.end()) return std::nullopt;
  return found->second;
}

void MemoryBucket::set(const std::string& key, protocol::Bytes content) {
  const std::scoped_lock lock(mutex_);
  objects_[key] = std::move(content);
}

void MemoryBucket::erase(const std::string& key) {
  const std::scoped_lock lock(mutex_);
  objects_.erase(key);
}

void MemoryBucket::damage(const std::string& key, std::uint64_t at) {
  const std::scoped_lock lock(mutex_);
  objects_.at(key).at(at) ^= std::byte{0xff};
}

ObjectCallCounts MemoryBucket::counts() const {
  const std::scoped_lock lock(mutex_);
  return counts_;
}

std::size_t MemoryBucket::stalled_calls() const {
  const std::scoped_lock lock(mutex_);
  return stalled_calls_;
}

void MemoryBucket::apply(const std::string& key, std::optional<protocol::Bytes> content) {
  if (!content) {
    objects_.erase(key);
    return;
  }
  const auto [entry, is_new] = objects_.try_emplace(key);
  if (!is_new && entry->second != *content) ++counts_.conflicting_puts;
  entry->second = *std::move(content);
}

ObjectResult<ObjectFault> MemoryObjectStore::admit(std::unique_lock<std::mutex>& lock, ObjectCall call,
                                                   const std::string& key) {
  ++bucket_->stalled_calls_;
  if (bucket_->stalled_) bucket_->resumed_.wait(lock, [this] { return cancelled_ || !bucket_->stalled_; });
  --bucket_->stalled_calls_;
  if (cancelled_) return memory_store_error(ObjectErrorCause::kCancelled, call, key, "the store is closed");
  if (call != ObjectCall::kList && !is_object_key(key))
    return memory_store_error(ObjectErrorCause::kRejected, call, key, "the key is not valid");
  if (bucket_->outage_) return memory_store_error(*bucket_->outage_, call, key, "the store is out of service");
  const ObjectFault fault = bucket_->plan_ ? bucket_->plan_(call, key) : ObjectFault::kNone;
  if (fault == ObjectFault::kUnavailable) return memory_store_response(fault, call, key).error();
  return fault;
}

ObjectResult<> MemoryObjectStore::put(const std::string& key, ObjectSource& source) {
  // Two passes, as the S3 back end makes, so that tests notice a source that cannot be read again.
  TRY(const protocol::Bytes first_pass, read_source_once(key, source));
  TRY(protocol::Bytes content, read_source_once(key, source));
  if (content != first_pass) return object_error(ObjectErrorCause::kSource, "write", key, "the content changed");
  std::unique_lock lock(bucket_->mutex_);
  ++bucket_->counts_.puts;
  TRY(const ObjectFault fault, admit(lock, ObjectCall::kPut, key));
  bucket_->counts_.put_bytes += content.size();
  if (fault == ObjectFault::kLate) {
    bucket_->late_.emplace_back(key, std::move(content));
  } else {
    bucket_->apply(key, std::move(content));
  }
  return memory_store_response(fault, ObjectCall::kPut, key);
}

ObjectResult<ObjectPart> MemoryObjectStore::get(const std::string& key, ObjectRange range) {
  std::unique_lock lock(bucket_->mutex_);
  ++bucket_->counts_.gets;
  TRY(const ObjectFault fault, admit(lock, ObjectCall::kGet, key));
  TRY_DO(memory_store_response(fault, ObjectCall::kGet, key));
  const auto found = bucket_->objects_.find(key);
  if (found == bucket_->objects_.end() || fault == ObjectFault::kMissing)
    return object_error(ObjectErrorCause::kNotFound, "read", key, kObjectIsMissing);
  protocol::ByteView bytes = found->second;
  bytes = bytes.subspan(std::min<std::uint64_t>(range.at, bytes.size()));
  bytes = bytes.first(std::min<std::uint64_t>(range.bytes, bytes.size()));
  ObjectPart part{{bytes.begin(), bytes.end()}, found->second.size()};
  if (fault == ObjectFault::kDamage && !bytes.empty()) part.bytes[bytes.size() / 2] ^= std::byte{0xff};
  bucket_->counts_.get_bytes += bytes.size();
  return part;
}

ObjectResult<> MemoryObjectStore::remove(std::span<const std::string> keys) {
  if (keys.empty()) return {};
  std::unique_lock lock(bucket_->mutex_);
  ++bucket_->counts_.removes;
  TRY(const ObjectFault fault, admit(lock, ObjectCall::kRemove, keys.front()));
  for (const std::string& key : keys) {
    if (fault == ObjectFault::kLate) {
      bucket_->late_.emplace_back(key, std::nullopt);
    } else {
      bucket_->apply(key, std::nullopt);
    }
  }
  return memory_store_response(fault, ObjectCall::kRemove, keys.front());
}

ObjectResult<ObjectPage> MemoryObjectStore::list(const ObjectQuery& query) {
  TRY_DO(require_object_prefix(query.prefix));
  std::unique_lock lock(bucket_->mutex_);
  ++bucket_->counts_.lists;
  TRY(const ObjectFault fault, admit(lock, ObjectCall::kList, query.prefix));
  TRY_DO(memory_store_response(fault, ObjectCall::kList, query.prefix));
  ObjectPage page;
  const auto& objects = bucket_->objects_;
  for (auto it = objects.lower_bound(std::max(query.prefix, query.continuation));
       it != objects.end() && it->first.starts_with(query.prefix); ++it) {
    const std::string& key = it->first;
    if (!page.folders.empty() && key.starts_with(page.folders.back())) continue;
    if (page.objects.size() + page.folders.size() == bucket_->page_entries_max_) {
      page.continuation = key;
      break;
    }
    const std::size_t slash = query.recursive ? std::string::npos : key.find('/', query.prefix.size());
    if (slash == std::string::npos) {
      page.objects.push_back({key, it->second.size()});
    } else {
      page.folders.push_back(key.substr(0, slash + 1));
    }
  }
  return page;
}

void MemoryObjectStore::cancel() {
  const std::scoped_lock lock(bucket_->mutex_);
  cancelled_ = true;
  bucket_->resumed_.notify_all();
}

}  // namespace braid::broker
