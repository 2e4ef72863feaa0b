// The input is a response: a line with the status, a Content-Range and a Date, separated by '|', and then the body.
// The oracle: whatever a parser accepts stays within what was requested, and a problem has a printable text.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/config/value.h"
#include "broker/tiering/store/s3/profile_file.h"
#include "broker/tiering/store/s3/redirect.h"
#include "broker/tiering/store/s3/responses.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

std::string take_fuzzed_field(std::string_view& input, char end) {
  const std::string field(input.substr(0, input.find(end)));
  input.remove_prefix(std::min(field.size() + 1, input.size()));
  return field;
}

void check_s3_problem(const S3Problem& problem) {
  const std::string shown = without_secrets(problem.explanation, {"hush"});
  protocol::check(!problem.reason.empty(), "a problem has a text");
  protocol::check((problem.reason + shown).find_first_of("\r\n") == std::string::npos, "a problem is one line");
  protocol::check(shown.find("hush") == std::string::npos, "a secret is hidden");
  protocol::check(problem.cause != ObjectErrorCause::kNotFound || problem.code == "NoSuchKey",
                  "only S3 reports a missing key");
}

void parse_as_every_response(std::string_view input) {
  HttpCallReply reply;
  reply.status = static_cast<unsigned>(parse_integer(take_fuzzed_field(input, '|')).value_or(200));
  reply.headers.emplace_back("Content-Range", take_fuzzed_field(input, '|'));
  reply.headers.emplace_back("Date", take_fuzzed_field(input, '\n'));
  reply.body.assign(protocol::as_bytes(input).begin(), protocol::as_bytes(input).end());

  check_s3_problem(s3_problem(reply, {1'767'225'600'000}));
  if (const auto problem = s3_removal_problem(input)) check_s3_problem(*problem);
  if (const auto part = s3_object_part(reply, {2, 3}); part.has_value())
    protocol::check(part->bytes.size() == 3 || part->object_bytes < 5, "a part is short only at the end");
  if (const auto page = s3_object_page(input, "pre/", {.prefix = "t/"}); page.has_value()) {
    for (const ListedObject& object : page->objects)
      protocol::check(object.key.starts_with("t/") && is_object_key(object.key), "a listed key is in the query");
    for (const std::string& folder : page->folders)
      protocol::check(folder.starts_with("t/") && folder != "t/", "a listed folder is below the query");
  }
  for (const auto& credentials :
       {parse_sts_credentials(input), parse_json_credentials(input), parse_process_credentials(input)})
    protocol::check(credentials.has_error() || !credentials->secret_access_key.empty(), "credentials have a secret");
  protocol::check(!describe_aws_refusal(reply).empty(), "a refusal has a text");
  static_cast<void>(is_s3_error_document(input));
  static_cast<void>(parse_aws_profile(input, "braid", true));
  reply.headers.emplace_back("Location", std::string(reply.header("content-range")));
  const S3Hop first{.server = {.secure = true, .authority = "store.invalid", .target = "/bucket/key"}};
  if (const auto hop = follow_s3_redirect(first, reply, "/key"); hop.has_value())
    protocol::check(hop->server.secure && hop->request.path.ends_with("/key"), "a redirect keeps TLS and the key");
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::parse_as_every_response({reinterpret_cast<const char*>(data), size});
  return 0;
}
