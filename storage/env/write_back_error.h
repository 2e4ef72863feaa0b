#pragma once

#include <boost/system/error_code.hpp>

namespace braid::storage {

/// The values of this category are errno values.
const boost::system::error_category& write_back_category();

/// The error to return for a failed write-back or fsync. Such a call may have lost earlier writes, so a full disk must
/// not look like an error that can be retried: it keeps its errno and its text, but is_disk_full() is false for the
/// result. Any other error is returned unchanged.
boost::system::error_code write_back_error(const boost::system::error_code& error);

}  // namespace braid::storage
