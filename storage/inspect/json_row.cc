#include "storage/inspect/json_row.h"

#include "protocol/base/utf8.h"

namespace braid::storage {

protocol::JsonText JsonRow::member(std::string_view key) {
  if (body_.size() > 1) body_ += ',';
  protocol::JsonText out(body_);
  out.key(key);
  return out;
}

void JsonRow::bytes(std::string_view key, std::optional<protocol::ByteView> value) {
  if (!value) return null(key);
  if (const std::string_view seen = protocol::as_text(*value); protocol::is_utf8(seen)) return text(key, seen);
  member(std::string(key) + "_hex").value(*value);
}

}  // namespace braid::storage
