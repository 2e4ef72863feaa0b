#include "broker/tiering/store/object_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "broker/tiering/store/limits.h"
#include "broker/tiering/store/object_checks.h"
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

ObjectResult<> probe_object_ranges(ObjectStore& store, const std::string& key, protocol::ByteView content) {
  const std::uint64_t size = content.size();
  // More than the whole object, its middle, its tail, across its end, and past its end.
  const std::array<ObjectRange, 5> ranges{{{0, 2 * size}, {7, 11}, {size - 9, 9}, {size - 5, size}, {size, 1}}};
  for (const ObjectRange range : ranges) {
    TRY(const ObjectPart part, store.get(key, range));
    const protocol::ByteView expected = content.subspan(range.at, std::min(range.bytes, size - range.at));
    if (part.range_ignored && !expected.empty())
      return object_error(ObjectErrorCause::kRejected, "read", key, kObjectRangeIsIgnored);
    if (part.object_bytes != size || !std::ranges::equal(part.bytes, expected)) {
      return object_error(ObjectErrorCause::kRejected, "read", key,
                          fmt::format("the response for bytes {} to {} differs from what was written", range.at,
                                      range.at + range.bytes - 1));
    }
  }
  const std::string absent_key = key + "-absent";
  const ObjectResult<ObjectPart> absent = store.get(absent_key, {0, 1});
  if (absent.has_value())
    return object_error(ObjectErrorCause::kRejected, "read", absent_key,
                        "the store returns an object that was never written");
  if (!absent.error().not_found()) return absent.error();
  return {};
}

/// A listing may lag behind, so the error is transient, and the object stays for the next test.
ObjectResult<> probe_object_listings(ObjectStore& store, const std::string& folder, const ListedObject& written) {
  const auto omitted = [](std::string_view prefix, std::string_view entry) {
    return object_error(ObjectErrorCause::kUnavailable, "list", prefix,
                        fmt::format("the listing does not show '{}' as it was written", entry));
  };
  TRY(const ObjectPage inside, list_objects(store, {.prefix = folder}, kObjectProbeEntriesMax));
  if (std::ranges::count(inside.objects, written) == 0) return omitted(folder, written.key);
  const std::size_t slash = folder.rfind('/', folder.size() - 2);
  const std::string parent = folder.substr(0, slash == std::string::npos ? 0 : slash + 1);
  TRY(const ObjectPage above, list_objects(store, {.prefix = parent, .recursive = false}, kObjectProbeEntriesMax));
  if (!folder.empty() && std::ranges::count(above.folders, folder) == 0) return omitted(parent, folder);
  return {};
}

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
  TRY_DO(probe_object_ranges(store, key, content));
  TRY_DO(probe_object_listings(store, folder, {key, content.size()}));
  return store.remove({&key, 1});
}

}  // namespace braid::broker
