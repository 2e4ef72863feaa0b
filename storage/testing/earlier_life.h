#pragma once

#include <gtest/gtest.h>

#include <string>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/testing/store_image.h"
#include "storage/testing/test_store.h"

namespace braid::storage {

/// Old entries lie behind the end again after a cut; "" if none of them is taken.
inline std::string earlier_life() {
  TestStore store;
  const PartitionId id = store.create("a");
  store.append(id);
  store.settle();
  const LogPosition end = store.store().progress().synced;
  store.append(id, 500, Durability::kWritten);
  store.append(id, 500, Durability::kWritten);
  store.write();
  const std::string path = "commitlog/00000000000000000000";
  const auto behind = static_cast<std::uint64_t>(end.value);
  // Where the incarnation entry will be, there is one that ends where the old second batch begins.
  const Bytes earlier = content_of(store.files(), path);
  const auto second = behind + static_cast<std::uint64_t>(entry_size(500 + 61));
  EXPECT_TRUE(store.reopen_after({CutVariant::kDropUnsynced, 0}));
  const std::int64_t gap = static_cast<std::int64_t>(second - behind) - 88;
  store.append(store.named("a"), static_cast<std::size_t>(gap - 88 - 61));
  store.settle();
  if (store.store().progress().synced.value != static_cast<std::int64_t>(second)) return "the test is wrong";
  EXPECT_TRUE(store.files().damage(path, second, ByteView(earlier).subspan(second, 700)).has_value());
  EXPECT_TRUE(store.reopen_after({CutVariant::kKeepAll, 0}));
  return store.store().view(store.named("a")).end == Offset{4} ? "" : "an entry of an earlier life is taken";
}

}  // namespace braid::storage
