#include "storage/commitlog/write/control_log.h"

#include "storage/commitlog/format/log_geometry.h"

namespace braid::storage {

Result<LogPosition> ControlLog::append(EntryHeader header, ByteView payload, Purpose purpose) {
  const std::int64_t size = entry_size(static_cast<std::int64_t>(payload.size()));
  TRY(Reservation reservation, appender_.reserve(size, purpose));
  header.append_time = state_.append_time();
  header = appender_.append_control(header, payload);
  reservation.spend(static_cast<std::size_t>(header.size_bytes));
  state_.apply(header, payload, {}, progress_.synced());
  return header.end();
}

}  // namespace braid::storage
