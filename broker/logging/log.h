#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "broker/logging/log_fields.h"

namespace braid::broker {

enum class LogLevel { kDebug, kInfo, kWarning, kError };

std::optional<LogLevel> parse_log_level(std::string_view text);

/// Chooses form and level of all lines to come; before it, lines are text from info on. Once, before other threads run.
/// Colours only on a terminal, and never when `colours` is false.
void start_logging(LogFormat format, LogLevel level, bool colours);

/// One line on standard error: time (UTC), level, component, message, fields. Any thread; never waits for whoever reads
/// it, see LogWriter. Callers that an outsider can drive limit their own rate.
void log(LogLevel level, std::string_view component, std::string_view message,
         std::initializer_list<LogField> fields = {});
/// For a line that names a partition's lost or discarded records. It is queued with the audit lines, whose bound holds
/// one for each partition of a broker.
void log_data_loss(LogLevel level, std::string_view component, std::string_view message,
                   std::initializer_list<LogField> fields);

/// Waits until the queued lines are written, for kLogFlushMsMax at most.
void flush_log();

bool log_is_on(LogLevel level);
/// The lowest that is logged. Any thread.
LogLevel log_level();
void set_log_level(LogLevel level);

}  // namespace braid::broker
