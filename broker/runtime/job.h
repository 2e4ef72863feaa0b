#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

namespace braid::broker {

/// A move-only function without arguments or result. It stores captures of up to five pointers without
/// allocating, where std::move_only_function stores three.
class Job {
 public:
  template <class Function>
    requires(!std::is_same_v<Function, Job>)
  Job(Function function) {  // NOLINT(google-explicit-constructor): callers pass lambdas
    if constexpr (sizeof(Function) <= kInlineBytes && alignof(Function) <= alignof(void*)) {
      emplace(std::move(function));
    } else {
      emplace([boxed = std::make_unique<Function>(std::move(function))] { (*boxed)(); });
    }
  }
  Job(Job&& other) noexcept : apply_(other.apply_) { apply_(Action::kMove, other.bytes_.data(), bytes_.data()); }
  Job& operator=(Job&&) = delete;
  ~Job() { apply_(Action::kDestroy, bytes_.data(), nullptr); }

  void operator()() { apply_(Action::kCall, bytes_.data(), nullptr); }

 private:
  enum class Action { kCall, kMove, kDestroy };
  static constexpr std::size_t kInlineBytes = 5 * sizeof(void*);

  template <class Function>
  void emplace(Function function) {
    new (bytes_.data()) Function(std::move(function));
    apply_ = [](Action action, void* stored, void* target) {
      Function& self = *std::launder(static_cast<Function*>(stored));
      if (action == Action::kCall) self();
      if (action == Action::kMove) new (target) Function(std::move(self));
      if (action == Action::kDestroy) self.~Function();
    };
  }

  void (*apply_)(Action, void* stored, void* target) = nullptr;
  alignas(void*) std::array<std::byte, kInlineBytes> bytes_{};
};

}  // namespace braid::broker
