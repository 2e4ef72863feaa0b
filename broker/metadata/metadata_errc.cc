#include "broker/metadata/metadata_errc.h"

namespace braid::broker {
namespace {

class MetadataErrcCategory final : public boost::system::error_category {
 public:
  const char* name() const noexcept override { return "metadata"; }
  std::string message(int code) const override {
    switch (static_cast<MetadataErrc>(code)) {
      case MetadataErrc::unavailable:
        return "etcd did not respond in time";
      case MetadataErrc::lease_lost:
        return "this broker's lease in etcd has expired";
      case MetadataErrc::diverged:
        return "etcd lacks metadata that this broker has applied";
      case MetadataErrc::corrupt:
        return "the metadata in etcd is incomplete or corrupt";
      case MetadataErrc::invalid_topic:
        return "it would make a topic invalid";
      case MetadataErrc::disk_timeout:
        return "the disk did not respond in time";
    }
    return "unknown";
  }
};

const boost::system::error_category& metadata_errc_category() {
  static const MetadataErrcCategory category;
  return category;
}

}  // namespace

boost::system::error_code make_error_code(MetadataErrc code) {
  return {static_cast<int>(code), metadata_errc_category()};
}

protocol::ErrorCode commit_error_code(const boost::system::error_code& error) {
  if (error == make_error_code(MetadataErrc::invalid_topic)) return protocol::ErrorCode::kInvalidConfig;
  return error.category() == metadata_errc_category() ? protocol::ErrorCode::kRequestTimedOut
                                                      : protocol::ErrorCode::kKafkaStorageError;
}

std::string commit_error_message(const boost::system::error_code& error) {
  if (error.category() != metadata_errc_category()) return "The disk is full or has failed.";
  return std::string("The change was not confirmed: ").append(error.message()).append(".");
}

}  // namespace braid::broker
