#pragma once

#include <boost/system/error_code.hpp>

namespace braid::storage {

/// True for EMFILE and ENFILE.
inline bool is_descriptor_shortage(const boost::system::error_code& error) {
  namespace errc = boost::system::errc;
  return error == errc::too_many_files_open || error == errc::too_many_files_open_in_system;
}

/// True for EMFILE, ENFILE and ENOMEM. They say nothing about the stored data, and a retry may succeed.
inline bool is_resource_shortage(const boost::system::error_code& error) {
  return is_descriptor_shortage(error) || error == boost::system::errc::not_enough_memory;
}

}  // namespace braid::storage
