#pragma once

#include <cerrno>

namespace braid::storage {

/// Whether a system call with valid arguments failed because the kernel, a sandbox or the file system does not offer
/// it. Each of them has its own errno value for that.
inline bool is_unsupported_call(int error) { return error == ENOSYS || error == EINVAL || error == EOPNOTSUPP; }

}  // namespace braid::storage
