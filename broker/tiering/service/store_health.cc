#include "broker/tiering/service/store_health.h"

#include <string>
#include <string_view>
#include <utility>

#include "broker/logging/log.h"

namespace braid::broker {
namespace {

constexpr std::array<std::string_view, 5> kStoreActivityNames = {"probe", "identity", "upload", "delete", "catalog"};

}  // namespace

bool is_store_error(const ObjectError& error) {
  return !error.not_found() && error.cause != ObjectErrorCause::kDamaged && error.cause != ObjectErrorCause::kSource &&
         error.cause != ObjectErrorCause::kCancelled;
}

void StoreHealth::failed(StoreActivity activity, const ObjectError& error) {
  if (error.cause == ObjectErrorCause::kCancelled) return;
  const auto index = static_cast<std::size_t>(activity);
  const std::lock_guard lock(mutex_);
  const std::optional<ObjectError> before = std::exchange(errors_[index], error);
  if ((before && before->cause == error.cause) || !log_rate_.admit(clock_.now())) return;
  log(error.transient() ? LogLevel::kWarning : LogLevel::kError, "tiering",
      "the object store cannot be used; local records are kept and served",
      {{"activity", std::string(kStoreActivityNames[index])},
       {"cause", std::string(to_text(error.cause))},
       {"error", error.message}});
}

void StoreHealth::succeeded(StoreActivity activity) {
  const auto index = static_cast<std::size_t>(activity);
  const std::lock_guard lock(mutex_);
  if (std::exchange(errors_[index], std::nullopt) && log_rate_.admit(clock_.now()))
    log(LogLevel::kInfo, "tiering", "the object store can be used again",
        {{"activity", std::string(kStoreActivityNames[index])}});
}

void StoreHealth::forget(StoreActivity activity) {
  const std::lock_guard lock(mutex_);
  errors_[static_cast<std::size_t>(activity)].reset();
}

std::vector<TieringStatus::Problem> StoreHealth::problems() const {
  const std::lock_guard lock(mutex_);
  std::vector<TieringStatus::Problem> found;
  for (std::size_t index = 0; index < errors_.size(); ++index) {
    if (const std::optional<ObjectError>& error = errors_[index])
      found.push_back({std::string(kStoreActivityNames[index]), std::string(to_text(error->cause)), error->message});
  }
  return found;
}

}  // namespace braid::broker
