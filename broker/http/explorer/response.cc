#include "broker/http/explorer/response.h"

#include <boost/json/serialize.hpp>
#include <string>
#include <utility>

#include "broker/http/explorer/limits.h"
#include "broker/partition/partition_errc.h"
#include "protocol/base/control_characters.h"
#include "storage/errors.h"

namespace braid::broker {

HttpReply json_response(const json::object& body, HttpStatus status) {
  HttpReply response{.status = static_cast<unsigned>(status), .content_type = "application/json"};
  response.body = protocol::printable_json(json::serialize(body));
  response.body += '\n';
  return response;
}

HttpReply error_response(HttpStatus status, std::string_view message) {
  return json_response({{"error", message}}, status);
}

HttpReply read_error_response(const boost::system::error_code& error, const std::string& remote_failure) {
  using storage::StorageErrc;
  if (error == StorageErrc::unknown_partition || error == StorageErrc::offset_out_of_range)
    return error_response(HttpStatus::kNotFound, "the records have been deleted");
  if (error == StorageErrc::not_yet || error == StorageErrc::stale_read)
    return error_response(HttpStatus::kUnavailable, "the data is being moved or reindexed; try again");
  if (error.category() == partition_errc_category()) {
    const bool is_lasting = error == PartitionErrc::remote_missing || error == PartitionErrc::remote_damaged;
    return error_response(is_lasting ? HttpStatus::kFailed : HttpStatus::kUnavailable,
                          error.message() + (remote_failure.empty() ? "" : ": " + remote_failure));
  }
  return error_response(HttpStatus::kFailed, "cannot read the log: " + error.message());
}

ListPage::ListPage(UrlQuery& query)
    : skip_(query.integer("skip").value_or(0)),
      limit_(query.integer("limit", 1, kPageItemsMax).value_or(kPageItemsDefault)) {}

bool ListPage::selects_next() {
  const std::int64_t index = total_++;
  return index >= skip_ && index - skip_ < limit_;
}

void ListPage::add(json::object item) { items_.emplace_back(std::move(item)); }

HttpReply ListPage::finish(json::object body) {
  body["total"] = total_;
  body["items"] = std::move(items_);
  return finish_selected(std::move(body));
}

HttpReply ListPage::finish_selected(json::object body) const {
  body["skip"] = skip_;
  body["limit"] = limit_;
  return json_response(body);
}

}  // namespace braid::broker
