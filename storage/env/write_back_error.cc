#include "storage/env/write_back_error.h"

#include <string>

#include "storage/env/file_system.h"

namespace braid::storage {
namespace {

class WriteBackCategory final : public boost::system::error_category {
 public:
  const char* name() const noexcept override { return "braid.write_back"; }
  std::string message(int value) const override { return file_error(value).message() + " during write-back"; }
};

}  // namespace

const boost::system::error_category& write_back_category() {
  static const WriteBackCategory category;
  return category;
}

boost::system::error_code write_back_error(const boost::system::error_code& error) {
  return is_disk_full(error) ? boost::system::error_code(error.value(), write_back_category()) : error;
}

}  // namespace braid::storage
