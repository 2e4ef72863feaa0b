#include "broker/tiering/store/object_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "broker/tiering/store/limits.h"
#include "protocol/base/printable.h"

namespace braid::broker {
namespace {

class BorrowedObjectSource final : public ObjectSource {
 public:
  explicit BorrowedObjectSource(protocol::ByteView content) : content_(content) {}

  std::uint64_t size_bytes() const override { return content_.size(); }
  void rewind() override { unread_ = content_; }
  Outcome<protocol::ByteView> next() override { return std::exchange(unread_, {}); }

 private:
  const protocol::ByteView content_;
  protocol::ByteView unread_;
};

}  // namespace

std::string_view to_text(ObjectErrorCause cause) {
  switch (cause) {
    case ObjectErrorCause::kNotFound:
      return "not_found";
    case ObjectErrorCause::kUnavailable:
      return "unavailable";
    case ObjectErrorCause::kCancelled:
      return "cancelled";
    case ObjectErrorCause::kSource:
      return "source";
    case ObjectErrorCause::kDamaged:
      return "damaged";
    case ObjectErrorCause::kBucket:
      return "bucket";
    case ObjectErrorCause::kCredentials:
      return "credentials";
    case ObjectErrorCause::kRegion:
      return "region";
    case ObjectErrorCause::kClock:
      return "clock";
    case ObjectErrorCause::kRejected:
      return "rejected";
  }
  return "rejected";
}

ObjectError object_error(ObjectErrorCause cause, std::string_view verb, std::string_view key, std::string_view reason) {
  const std::string_view noun = verb == "list" ? "prefix" : "object";
  return {cause, std::string(key), protocol::printable(fmt::format("cannot {} {} '{}': {}", verb, noun, key, reason))};
}

bool is_object_key(std::string_view key) {
  if (key.size() > kObjectKeyBytesMax) return false;
  if (!std::ranges::all_of(key, [](char c) { return c >= ' ' && c <= '~'; })) return false;
  for (;;) {
    const std::string_view part = key.substr(0, key.find('/'));
    if (part.empty() || part.size() > kObjectKeyPartBytesMax || part.starts_with('.')) return false;
    if (part.size() == key.size()) return true;
    key.remove_prefix(part.size() + 1);
  }
}

ObjectResult<> put_object(ObjectStore& store, const std::string& key, protocol::ByteView content) {
  BorrowedObjectSource source(content);
  return store.put(key, source);
}

ObjectResult<protocol::Bytes> get_object(ObjectStore& store, const std::string& key, std::uint64_t bytes_max) {
  TRY(ObjectPart part, store.get(key, {0, std::max<std::uint64_t>(bytes_max, 1)}));
  if (part.object_bytes > bytes_max) {
    return object_error(ObjectErrorCause::kRejected, "read", key,
                        fmt::format("it has {} bytes, but at most {} are expected", part.object_bytes, bytes_max));
  }
  return std::move(part.bytes);
}

ObjectResult<ObjectPage> list_objects(ObjectStore& store, ObjectQuery query, std::size_t entries_max) {
  ObjectPage all;
  std::size_t empty_pages = 0;
  do {
    TRY(ObjectPage page, store.list(query));
    if (page.objects.empty() && page.folders.empty()) ++empty_pages;
    std::ranges::move(page.objects, std::back_inserter(all.objects));
    std::ranges::move(page.folders, std::back_inserter(all.folders));
    if (all.objects.size() + all.folders.size() > entries_max) {
      return object_error(ObjectErrorCause::kRejected, "list", query.prefix,
                          fmt::format("there are more than {} entries", entries_max));
    }
    if (empty_pages > kObjectEmptyPagesMax)
      return object_error(ObjectErrorCause::kRejected, "list", query.prefix, "the listing does not end");
    query.continuation = std::move(page.continuation);
  } while (!query.continuation.empty());
  std::ranges::sort(all.objects, {}, &ListedObject::key);
  all.objects.erase(std::ranges::unique(all.objects, {}, &ListedObject::key).begin(), all.objects.end());
  std::ranges::sort(all.folders);
  all.folders.erase(std::ranges::unique(all.folders).begin(), all.folders.end());
  return all;
}

ObjectResult<> probe_object_store(ObjectStore& store, const std::string& folder) {
  const std::string key = folder + "probe";
  const protocol::ByteView content = protocol::as_bytes("Braid writes and removes this object to test its access.\n");
  TRY_DO(put_object(store, key, content));
  TRY(const protocol::Bytes stored, get_object(store, key, content.size()));
  if (!std::ranges::equal(stored, content))
    return object_error(ObjectErrorCause::kRejected, "read", key, "it differs from what was written");
  TRY_DO(store.list({.prefix = folder}));
  return store.remove({&key, 1});
}

}  // namespace braid::broker
