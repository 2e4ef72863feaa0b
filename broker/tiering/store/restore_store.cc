#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/config.h"
#include "broker/tiering/store/object_store.h"

namespace braid::broker {
namespace {

constexpr std::array<std::string_view, 4> kRestoreAddressKeys{"url", "s3.endpoint", "s3.region", "s3.path.style"};
constexpr std::array<std::string_view, 3> kRestoreCredentialKeys{"s3.access.key.id", "s3.secret.access.key",
                                                                 "s3.session.token"};

std::string own_store_key(std::string_view name) { return std::string("remote.storage.").append(name); }
std::string restore_store_key(std::string_view name) { return std::string("remote.restore.").append(name); }

/// Makes the advice in a message name the keys that apply to this store.
std::string with_restore_keys(std::string message) {
  const auto replace_key = [&](std::string_view name) {
    const std::string own = own_store_key(name);
    for (std::size_t at = message.find(own); at != std::string::npos; at = message.find(own, at))
      message.replace(at, own.size(), restore_store_key(name));
  };
  std::ranges::for_each(kRestoreAddressKeys, replace_key);
  std::ranges::for_each(kRestoreCredentialKeys, replace_key);
  return message;
}

class RestoreObjectStore final : public ObjectStore {
 public:
  explicit RestoreObjectStore(std::shared_ptr<ObjectStore> store) : store_(std::move(store)) {}

  ObjectResult<> put(const std::string& key, ObjectSource& /*source*/) override { return refusal("write", key); }
  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override {
    return explained(store_->get(key, range));
  }
  ObjectResult<> remove(std::span<const std::string> keys) override {
    if (keys.empty()) return {};
    return refusal("remove", keys.front());
  }
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override { return explained(store_->list(query)); }
  void cancel() override { store_->cancel(); }
  std::string url() const override { return store_->url(); }

 private:
  static ObjectError refusal(std::string_view verb, std::string_view key) {
    return object_error(ObjectErrorCause::kRejected, verb, key, "the store in remote.restore.url is read-only");
  }

  template <class T>
  static ObjectResult<T> explained(ObjectResult<T> result) {
    if (result.has_value()) return result;
    ObjectError error = result.error();
    error.message = with_restore_keys(std::move(error.message));
    return error;
  }

  const std::shared_ptr<ObjectStore> store_;
};

}  // namespace

Outcome<std::shared_ptr<ObjectStore>> open_restore_store(const Config& config) {
  const auto is_set = [&](std::string_view name) {
    return !config.value(restore_store_key(name)).value_or("").empty();
  };
  if (!is_set("url")) return nullptr;
  Config merged = config;
  const auto take = [&](std::string_view name) {
    const ConfigEntry* const given = config.find(restore_store_key(name));
    ConfigEntry entry = given != nullptr ? *given : ConfigEntry();
    entry.key = own_store_key(name);
    merged.set(std::move(entry));
  };
  for (const std::string_view name : kRestoreAddressKeys)
    if (is_set(name)) take(name);
  // The parts of two access keys must not be mixed.
  if (std::ranges::any_of(kRestoreCredentialKeys, is_set)) std::ranges::for_each(kRestoreCredentialKeys, take);
  Outcome<std::shared_ptr<ObjectStore>> store = open_object_store(merged);
  if (store.has_error()) return Failure{with_restore_keys(store.error().message)};
  return std::make_shared<RestoreObjectStore>(*std::move(store));
}

}  // namespace braid::broker
