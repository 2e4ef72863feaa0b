#include "tools/bench/host/page_cache_limit.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "tools/bench/host/machine.h"
#include "tools/bench/host/units.h"

namespace braid::bench::page_cache_limit_test {

TEST(PageCacheLimit, EvictsOnlyThePagesThatTheStepBeforeHasSeen) {
  const std::string directory = *create_unique_directory(testing::TempDir() + "braid-cache-");
  const auto cached_bytes = [&] { return PageCacheLimit(::getpid(), directory, 1024 * kMiB).stop(); };
  ASSERT_TRUE(write_text(directory + "/old", std::string(kMiB, 'x')).has_value());
  ASSERT_TRUE(write_text(directory + "/new", std::string(kMiB, 'x')).has_value());
  ASSERT_TRUE(evict_from_page_cache(directory).has_value());
  if (cached_bytes() > 0) {
    ASSERT_TRUE(remove_tree(directory).has_value());
    GTEST_SKIP() << "pages cannot be evicted on " << describe_machine(testing::TempDir()).file_system;
  }
  read_text(directory + "/old", kMiB);
  PageCacheLimit limit(::getpid(), directory, 1024 * kMiB);
  EXPECT_EQ(limit.stop(), kMiB);
  read_text(directory + "/new", kMiB);
  limit.evict_old_pages();
  EXPECT_EQ(cached_bytes(), kMiB);
  limit.evict_old_pages();
  EXPECT_EQ(cached_bytes(), 0U);
  EXPECT_TRUE(remove_tree(directory).has_value());
}

}  // namespace braid::bench::page_cache_limit_test
