#include "storage/env/descriptor_wait.h"

#include <utility>

#include "protocol/base/check.h"
#include "storage/env/file_system.h"
#include "storage/env/resource_shortage.h"

namespace braid::storage {
namespace {

thread_local DescriptorWait* this_threads_descriptor_wait = nullptr;

}  // namespace

DescriptorWait::DescriptorWait(Pause pause) : pause_(std::move(pause)) {
  protocol::check(this_threads_descriptor_wait == nullptr, "a thread has at most one DescriptorWait");
  this_threads_descriptor_wait = this;
}

DescriptorWait::~DescriptorWait() { this_threads_descriptor_wait = nullptr; }

// The kernel signals no free descriptor, so this polls.
bool DescriptorWait::pause_after(int error) {
  DescriptorWait* const wait = this_threads_descriptor_wait;
  if (wait == nullptr) return false;
  if (!is_descriptor_shortage(file_error(error))) {
    wait->waited_ = {};
    return false;
  }
  if (wait->waited_ >= kDescriptorWaitMax) return false;
  wait->pause_(kDescriptorRetryInterval);
  wait->waited_ += kDescriptorRetryInterval;
  return true;
}

}  // namespace braid::storage
