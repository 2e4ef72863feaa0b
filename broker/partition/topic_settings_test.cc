#include "broker/partition/topic_settings.h"

#include <gtest/gtest.h>

#include "broker/config/config.h"

namespace braid::broker::topic_settings_test {

TEST(RelocationSetting, ATopicOverridesTheBrokerAndTagsKeepRecordsInTheLog) {
  Config broker;
  const auto relocates = [&](const char* key, const char* value) {
    OwnConfigs own;
    own.emplace(key, value);
    return derive_topic_settings(own, broker)->cleaning.relocates_scattered;
  };
  EXPECT_TRUE(relocates("retention.ms", "-1"));
  EXPECT_TRUE(relocates("schedule.target", "due"));
  EXPECT_FALSE(relocates("commitlog.relocate", "space"));
  EXPECT_FALSE(relocates("tag.header", "kind"));
  broker.set({"commitlog.relocate", "space", ConfigOrigin::kCommandLine, "test"});
  EXPECT_FALSE(relocates("retention.ms", "-1"));
  EXPECT_TRUE(relocates("commitlog.relocate", " auto"));
}

}  // namespace braid::broker::topic_settings_test
