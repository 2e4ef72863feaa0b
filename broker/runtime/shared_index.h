#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace braid::broker {

/// Shared values sorted by key, in a copy-on-write B+ tree. A copy shares every node, and a change copies only the
/// nodes on one path, so publishing a new image after each change costs O(log n).
///
/// Order has a Key, key(value) and less(key, key). Unshared nodes are changed in place, so whoever publishes an index
/// to other threads must keep that copy until it publishes the next one.
template <class Value, class Order>
class SharedIndex {
 public:
  using Pointer = std::shared_ptr<const Value>;
  using Key = typename Order::Key;

 private:
  static constexpr std::size_t kFanOutMax = 32;

  /// A leaf has values and any other node has children. Empty nodes are removed; small ones are not merged.
  struct TreeNode {
    std::vector<Pointer> values;
    std::vector<std::shared_ptr<TreeNode>> children;
    const Value* first = nullptr;  // the smallest value in this subtree

    bool is_leaf() const { return children.empty(); }
    std::size_t width() const { return values.size() + children.size(); }
    void update_first() { first = is_leaf() ? values.front().get() : children.front()->first; }
  };
  using NodePointer = std::shared_ptr<TreeNode>;

 public:
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = Pointer;
    using difference_type = std::ptrdiff_t;
    using pointer = const Pointer*;
    using reference = const Pointer&;

    Iterator() = default;
    Iterator(const TreeNode* root, const TreeNode* leaf, std::size_t place) : root_(root), leaf_(leaf), place_(place) {}
    reference operator*() const { return leaf_->values[place_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() {
      if (++place_ == leaf_->values.size()) *this = next_leaf(root_, *leaf_);
      return *this;
    }
    Iterator operator++(int) {
      const Iterator before = *this;
      ++*this;
      return before;
    }
    bool operator==(const Iterator& other) const = default;

   private:
    const TreeNode* root_ = nullptr;
    const TreeNode* leaf_ = nullptr;
    std::size_t place_ = 0;
  };

  Iterator begin() const { return root_ == nullptr ? end() : from(Order::key(*root_->first)); }
  Iterator end() const { return {}; }
  std::size_t size() const { return size_; }
  /// The first value whose key is not below this one.
  Iterator from(Key key) const {
    if (root_ == nullptr) return end();
    const TreeNode* node = root_.get();
    while (!node->is_leaf()) node = node->children[child_for(*node, key)].get();
    const std::size_t place = place_in(*node, key);
    return place == node->values.size() ? next_leaf(root_.get(), *node) : Iterator(root_.get(), node, place);
  }

  /// Null when there is none.
  const Pointer& find(Key key) const {
    static const Pointer kNone;
    const Iterator found = from(key);
    return found == end() || Order::less(key, Order::key(**found)) ? kNone : *found;
  }

  /// In the place of the one that has its key, if there is one.
  void put(Pointer value) {
    if (root_ == nullptr) root_ = std::make_shared<TreeNode>();
    NodePointer sibling = put_below(own(root_), std::move(value));
    if (sibling == nullptr) return;
    auto parent = std::make_shared<TreeNode>();
    parent->children = {root_, std::move(sibling)};
    parent->update_first();
    root_ = std::move(parent);
  }

  void erase(Key key) {
    if (find(key) == nullptr) return;
    erase_below(own(root_), key);
    if (--size_ == 0) root_ = nullptr;
  }

  /// Calls visit(before, after) for each key whose value is not the same object in `earlier`, in ascending order. One
  /// of the pointers is null if the key was added or erased. Shared nodes are skipped, so the cost follows the changes.
  template <class Visit>
  void for_each_change(const SharedIndex& earlier, const Visit& visit) const {
    Frontier before(earlier.root_.get());
    Frontier after(root_.get());
    while (!before.items.empty() || !after.items.empty()) {
      const bool has_both = !before.items.empty() && !after.items.empty();
      if (has_both && before.items.back() == after.items.back()) {
        before.items.pop_back();
        after.items.pop_back();
        continue;
      }
      const bool takes_before = has_both ? !Order::less(after.key(), before.key()) : after.items.empty();
      const bool takes_after = has_both ? !Order::less(before.key(), after.key()) : before.items.empty();
      const std::size_t height_before = takes_before ? before.height() : 0;
      const std::size_t height_after = takes_after ? after.height() : 0;
      if (height_before > 0 || height_after > 0) {
        (height_before >= height_after ? before : after).expand();
      } else {
        visit(takes_before ? before.take() : nullptr, takes_after ? after.take() : nullptr);
      }
    }
  }

 private:
  /// The subtrees and values that for_each_change() has yet to compare. The next one is at the back.
  struct Frontier {
    struct Item {
      const TreeNode* node = nullptr;  // null for a value
      const Value* first = nullptr;
      bool operator==(const Item&) const = default;
    };

    explicit Frontier(const TreeNode* root) {
      if (root != nullptr) items.push_back({root, root->first});
    }
    Key key() const { return Order::key(*items.back().first); }
    std::size_t height() const {
      std::size_t levels = 0;
      for (const TreeNode* node = items.back().node; node != nullptr; ++levels)
        node = node->is_leaf() ? nullptr : node->children.front().get();
      return levels;
    }
    void expand() {
      const TreeNode& node = *items.back().node;
      items.pop_back();
      for (auto each = node.values.rbegin(); each != node.values.rend(); ++each)
        items.push_back({nullptr, each->get()});
      for (auto each = node.children.rbegin(); each != node.children.rend(); ++each)
        items.push_back({each->get(), (*each)->first});
    }
    const Value* take() {
      const Value* const value = items.back().first;
      items.pop_back();
      return value;
    }

    std::vector<Item> items;
  };

  /// The last child that does not begin after `key`, or else the first child.
  static std::size_t child_for(const TreeNode& node, Key key) {
    const auto after = std::upper_bound(
        node.children.begin() + 1, node.children.end(), key,
        [](Key sought, const NodePointer& child) { return Order::less(sought, Order::key(*child->first)); });
    return static_cast<std::size_t>(after - node.children.begin()) - 1;
  }

  static std::size_t place_in(const TreeNode& leaf, Key key) {
    const auto found =
        std::lower_bound(leaf.values.begin(), leaf.values.end(), key,
                         [](const Pointer& each, Key sought) { return Order::less(Order::key(*each), sought); });
    return static_cast<std::size_t>(found - leaf.values.begin());
  }

  /// Shared leaves cannot link to their neighbours, so this searches from the root.
  static Iterator next_leaf(const TreeNode* root, const TreeNode& leaf) {
    const TreeNode* next = nullptr;
    for (const TreeNode* node = root; !node->is_leaf();) {
      const std::size_t child = child_for(*node, Order::key(*leaf.first));
      if (child + 1 < node->children.size()) next = node->children[child + 1].get();
      node = node->children[child].get();
    }
    if (next == nullptr) return {};
    while (!next->is_leaf()) next = next->children.front().get();
    return {root, next, 0};
  }

  static TreeNode& own(NodePointer& node) {
    if (node.use_count() > 1) node = std::make_shared<TreeNode>(*node);
    return *node;
  }

  /// Returns the new right sibling if `node` had to split.
  NodePointer put_below(TreeNode& node, Pointer value) {
    const Key key = Order::key(*value);
    if (node.is_leaf()) {
      const auto at = node.values.begin() + static_cast<std::ptrdiff_t>(place_in(node, key));
      if (at != node.values.end() && !Order::less(key, Order::key(**at))) {
        *at = std::move(value);
      } else {
        node.values.insert(at, std::move(value));
        ++size_;
      }
    } else {
      const auto at = node.children.begin() + static_cast<std::ptrdiff_t>(child_for(node, key));
      if (NodePointer split = put_below(own(*at), std::move(value))) node.children.insert(at + 1, std::move(split));
    }
    node.update_first();
    if (node.width() <= kFanOutMax) return nullptr;
    auto sibling = std::make_shared<TreeNode>();
    sibling->values = take_upper_half(node.values);
    sibling->children = take_upper_half(node.children);
    sibling->update_first();
    return sibling;
  }

  /// The key must be in the subtree.
  static void erase_below(TreeNode& node, Key key) {
    if (node.is_leaf()) {
      node.values.erase(node.values.begin() + static_cast<std::ptrdiff_t>(place_in(node, key)));
    } else {
      const auto at = node.children.begin() + static_cast<std::ptrdiff_t>(child_for(node, key));
      erase_below(own(*at), key);
      if ((*at)->width() == 0) node.children.erase(at);
    }
    if (node.width() > 0) node.update_first();
  }

  template <class Item>
  static std::vector<Item> take_upper_half(std::vector<Item>& items) {
    const auto middle = items.begin() + std::ssize(items) / 2;
    std::vector<Item> upper(middle, items.end());
    items.erase(middle, items.end());
    return upper;
  }

  NodePointer root_;  // null when empty
  std::size_t size_ = 0;
};

}  // namespace braid::broker
