#include "storage/testing/env/name_journal.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

namespace braid::storage::name_journal_test {
namespace {

NameChange in_root(std::string name, std::optional<Node> node) { return {{kRootNode.id, std::move(name), node}}; }

// Otherwise, filling a directory with thousands of partitions takes quadratic time.
TEST(NameTree, AnEditDoesNotCopyTheOtherNames) {
  NameTree tree;
  tree.apply(in_root("a", Node{1}));
  const Node* const before = &tree.names(kRootNode.id).at("a");
  tree.apply(in_root("b", Node{2}));
  EXPECT_EQ(&tree.names(kRootNode.id).at("a"), before);
}

TEST(NameTree, ACopyKeepsItsNames) {
  NameTree tree;
  tree.apply(in_root("a", Node{1}));
  const NameTree copy = tree;
  tree.apply(in_root("a", std::nullopt));
  EXPECT_TRUE(tree.names(kRootNode.id).empty());
  EXPECT_EQ(copy.names(kRootNode.id), (NameTree::Directory{{"a", Node{1}}}));
}

}  // namespace
}  // namespace braid::storage::name_journal_test
