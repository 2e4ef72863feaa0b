#include "broker/config/config_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/properties.h"
#include "broker/limits.h"

namespace braid::broker {
namespace {

/// A file that is open for reading, as long as this lives.
class OpenFile {
 public:
  // A pipe without a writer must not be waited for.
  explicit OpenFile(const std::string& path) : descriptor_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {}
  ~OpenFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;

  int descriptor() const { return descriptor_; }

 private:
  const int descriptor_;
};

/// Stops once it has `bytes_max` bytes; errno when that fails.
int read_all(int descriptor, std::size_t bytes_max, std::string& text) {
  std::array<char, 16 * 1024> chunk{};
  while (text.size() < bytes_max) {
    const ssize_t count = ::read(descriptor, chunk.data(), chunk.size());
    if (count == 0) break;
    if (count < 0 && errno != EINTR) return errno;
    if (count > 0) text.append(chunk.data(), static_cast<std::size_t>(count));
  }
  return 0;
}

/// Bytes of the file; what went wrong in `problem`.
std::string read_text(const std::string& path, std::size_t bytes_max, std::string& problem) {
  const OpenFile file(path);
  struct stat facts{};
  if (file.descriptor() < 0 || ::fstat(file.descriptor(), &facts) != 0) {
    problem = "cannot open " + excerpt(path) + ": " + std::strerror(errno);
    return {};
  }
  if (!S_ISREG(facts.st_mode)) {
    problem = path + (S_ISDIR(facts.st_mode) ? " is a directory, not a file" : " is a pipe or a device, not a file");
    return {};
  }
  std::string text;
  const int error = read_all(file.descriptor(), bytes_max + 1, text);
  if (error != 0) problem = "cannot read " + path + ": " + std::strerror(error);
  if (text.size() > bytes_max) problem = path + " is larger than " + std::to_string(bytes_max) + " bytes";
  return text;
}

}  // namespace

TextFile load_text_file(const std::string& path) { return load_text_file(path, kConfigFileBytesMax); }

TextFile load_text_file(const std::string& path, std::size_t bytes_max) {
  TextFile file;
  file.text = read_text(path, bytes_max, file.problem);
  return file;
}

ConfigFile load_config_file(const std::string& path) {
  ConfigFile file;
  const std::string text = read_text(path, kConfigFileBytesMax, file.problem);
  if (!file.problem.empty()) return file;

  PropertiesText parsed = parse_properties(text);
  if (parsed.fault) file.problem = path + ":" + std::to_string(parsed.fault->line) + ": " + parsed.fault->reason;
  for (Property& property : parsed.properties) {
    // The remaining lines of a private key would otherwise be logged as unknown configuration keys.
    if (property.key == "-----END" ||
        (property.value.starts_with("-----BEGIN") && property.value.find("-----END") == std::string::npos))
      file.problem =
          path + ":" + std::to_string(property.line) + ": each line of PEM text but the last must end with a backslash";
    file.entries.push_back({std::move(property.key), std::move(property.value), ConfigOrigin::kFile,
                            path + ":" + std::to_string(property.line)});
  }
  return file;
}

}  // namespace braid::broker
