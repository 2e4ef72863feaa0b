#pragma once

#include <memory>

namespace braid::broker {

template <auto kFree>
struct CHandleDeleter {
  template <class T>
  void operator()(T* handle) const {
    kFree(handle);
  }
};

/// Owns an object of a C library, and releases it with `kFree`.
template <class T, auto kFree>
using CHandle = std::unique_ptr<T, CHandleDeleter<kFree>>;

}  // namespace braid::broker
