#include "broker/logging/warn_once.h"

#include <mutex>
#include <set>
#include <string>

#include "broker/logging/log.h"

namespace braid::broker {

void warn_once(std::string_view component, std::string_view message, std::initializer_list<LogField> fields) {
  if (!log_is_on(LogLevel::kWarning)) return;
  static std::mutex mutex;
  static std::set<std::string> logged;
  const std::scoped_lock lock(mutex);
  if (logged.emplace(message).second) log(LogLevel::kWarning, component, message, fields);
}

}  // namespace braid::broker
