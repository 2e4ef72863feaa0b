#include "broker/audit/audit_line.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <string>

#include "broker/audit/limits.h"

namespace braid::broker::audit_line_test {
namespace {

using protocol::ErrorCode;

const AuditSource kAnn{"User:ann", "", "10.0.0.1", "tool", "AlterConfigs"};

std::string line_of(LogFormat format, const AuditEntry& entry) {
  return render_audit_line(format, {1500}, "request", audit_fields(7, kAnn, entry));
}

AuditEntry setting(std::string_view key, std::string_view value) {
  AuditEntry entry{.resource = "Topic:t"};
  entry.change["set"].emplace_object()[key] = value;
  return entry;
}

TEST(AuditLine, HasTheSameFieldsInJsonAndInText) {
  EXPECT_EQ(line_of(LogFormat::kJson, setting("a", "1")),
            R"({"time":"1970-01-01T00:00:01.500Z","level":"info","component":"audit","message":"request","node_id":7,)"
            R"("principal":"User:ann","token":null,"address":"10.0.0.1","client_id":"tool","operation":"AlterConfigs",)"
            R"("resource":"Topic:t","result":"succeeded","validate_only":false,"change":{"set":{"a":"1"}},)"
            R"("error":null,"error_message":null})"
            "\n");
  EXPECT_EQ(line_of(LogFormat::kText, setting("a", "1")),
            "1970-01-01T00:00:01.500Z info    audit: request node_id=7 principal=User:ann address=10.0.0.1 "
            "client_id=tool operation=AlterConfigs resource=Topic:t result=succeeded validate_only=false "
            "change.set.a=1\n");
}

TEST(AuditLine, KeepsAClientsTextInsideItsField) {
  const std::string text = "é\"\\\r\n result=denied \x1b[2J\x7f\xc2\x85\xe2\x80\xa8%v{}";
  for (const LogFormat format : {LogFormat::kText, LogFormat::kLogfmt, LogFormat::kJson}) {
    const std::string line = line_of(format, setting(text, text));
    EXPECT_EQ(std::ranges::count_if(line, [](unsigned char c) { return c < ' ' || c == 0x7f; }), 1) << line;
    for (const std::string_view line_break : {"\xc2\x85", "\xe2\x80\xa8"})
      EXPECT_EQ(line.find(line_break), std::string::npos) << line;
  }
  const boost::json::value parsed = boost::json::parse(line_of(LogFormat::kJson, setting(text, text)));
  EXPECT_EQ(parsed.at("change").at("set").at(text), boost::json::value(text));
  EXPECT_TRUE(
      line_of(LogFormat::kLogfmt, setting("a b=", "c\" d=e")).ends_with(" change.set.a%20b%3D=\"c\\\" d=e\"\n"));
}

TEST(AuditLine, ShowsBytesThatAreNotUtf8) {
  const boost::json::value parsed = boost::json::parse(line_of(LogFormat::kJson, setting("\xff", "é\xc3")));
  EXPECT_EQ(parsed.at("change").at("set").at("\\xff"), "é\\xc3");
}

TEST(AuditLine, CutsLongValuesAndListsAndSaysSo) {
  AuditEntry entry = setting("a", std::string(100'000, 'x'));
  const std::string shown = std::string(kAuditChangeLimits.text_bytes_max, 'x') + "… (100000 bytes)";
  EXPECT_EQ(audit_fields(7, kAnn, entry).at("change").at("set").at("a"), boost::json::value(shown));

  entry.status.error = ErrorCode::kInvalidConfig;
  entry.change["delete"] = boost::json::array(100, "key");
  for (int i = 0; i < 99; ++i) entry.change["set"].as_object()[std::to_string(i)] = std::string(1000, 'x');
  const boost::json::value change = audit_fields(7, kAnn, entry).at("change");
  EXPECT_EQ(change.at("set").at("omitted_keys").to_number<std::size_t>(), 100 - kAuditRefusalLimits.members_max);
  EXPECT_EQ(change.at("delete").as_array().back(), "… (100 items)");
  EXPECT_LT(line_of(LogFormat::kJson, entry).size(), 8000U);
}

TEST(AuditLine, CutsTheClientId) {
  AuditSource source = kAnn;
  source.client_id = std::string(30'000, 'x');
  const std::string shown(kAuditClientIdBytesMax, 'x');
  EXPECT_EQ(audit_fields(7, source, setting("a", "1")).at("client_id"), boost::json::value(shown));
}

TEST(AuditEntry, CountsAsAChangeUnlessNothingCanHaveChanged) {
  struct Case {
    AuditEntry entry;
    std::string_view result;
    bool is_change;
  };
  for (const auto& [entry, result, is_change] : {
           Case{{}, "succeeded", true},
           Case{{.validate_only = true}, "validated", false},
           Case{{.status = {ErrorCode::kGroupAuthorizationFailed}}, "denied", false},
           Case{{.status = {ErrorCode::kTopicAlreadyExists}}, "refused", false},
           Case{{.status = {ErrorCode::kRequestTimedOut}}, "unknown", true},
           Case{{.status = {ErrorCode::kRequestTimedOut}, .lacks_right = true}, "unknown", false},
           Case{{.status = {ErrorCode::kRequestTimedOut}, .validate_only = true}, "refused", false},
       }) {
    EXPECT_EQ(audit_result_name(entry.result()), result);
    EXPECT_EQ(entry.is_change(), is_change) << result;
  }
}

}  // namespace
}  // namespace braid::broker::audit_line_test
