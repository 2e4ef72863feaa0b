#include "broker/security/sasl/jaas.h"

#include <gtest/gtest.h>

namespace braid::broker::jaas_test {
namespace {

TEST(Jaas, ParsesQuotesEscapesAndComments) {
  const auto entry = parse_jaas_entry(R"(a.B$C /* x=y */ Required bare=w-1_ // z=1
      single = 'a"b' "user_a@b"="\"\\\t\101;//" empty="";)");
  ASSERT_TRUE(entry.has_value()) << entry.error().message;
  EXPECT_EQ(entry->login_module, "a.B$C");
  const JaasOptions expected{{"bare", "w-1_"}, {"single", "a\"b"}, {"user_a@b", "\"\\\tA;//"}, {"empty", ""}};
  EXPECT_EQ(entry->options, expected);
}

TEST(Jaas, ReportsAPositionAndNeverTheText) {
  for (const char* text : {"", "hush", "M hush;", "M required hush;", "M required a=hush", "M required a=\"hush;",
                           "M required hush=;", "M required; hush required;", "M required a=\"hush\\"}) {
    const std::string problem = parse_jaas_entry(text).error().message;
    EXPECT_TRUE(problem.starts_with("invalid JAAS syntax at character")) << text;
    EXPECT_EQ(problem.find("hush"), std::string::npos) << text;
  }
}

TEST(Jaas, ParsesTheSectionsOfAFile) {
  const auto sections = parse_jaas_file("Client {};\nKafkaServer { A required; B optional k=v; };\n");
  ASSERT_TRUE(sections.has_value());
  EXPECT_EQ(sections->at(1).name, "KafkaServer");
  EXPECT_EQ(sections->at(1).entries.at(1).options.at("k"), "v");
  EXPECT_TRUE(parse_jaas_file("KafkaServer { A required;").has_error());
}

}  // namespace
}  // namespace braid::broker::jaas_test
