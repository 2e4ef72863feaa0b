#include "broker/config/config_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/properties.h"
#include "broker/config/text_encoding.h"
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
  constexpr int kPipeWaitMs = 60'000;  // the writer may be a program that asks for a passphrase
  std::array<char, 16 * 1024> chunk{};
  while (text.size() < bytes_max) {
    pollfd readable{descriptor, POLLIN, 0};
    if (::poll(&readable, 1, kPipeWaitMs) == 0) return ETIME;
    const ssize_t count = ::read(descriptor, chunk.data(), chunk.size());
    if (count == 0) break;
    if (count < 0 && errno != EINTR && errno != EAGAIN) return errno;
    if (count > 0) text.append(chunk.data(), static_cast<std::size_t>(count));
  }
  return 0;
}

enum class Pipes { kRefuse, kRead };

/// Bytes of the file; what went wrong in `problem`.
std::string read_text(const std::string& path, std::size_t bytes_max, Pipes pipes, std::string& problem) {
  const OpenFile file(path);
  struct stat facts{};
  if (file.descriptor() < 0 || ::fstat(file.descriptor(), &facts) != 0) {
    problem = "cannot open " + excerpt(path) + ": " + std::strerror(errno);
    return {};
  }
  if (S_ISDIR(facts.st_mode) || (!S_ISREG(facts.st_mode) && pipes == Pipes::kRefuse)) {
    problem = path + (S_ISDIR(facts.st_mode) ? " is a directory, not a file" : " is a pipe or a device, not a file");
    return {};
  }
  std::string text;
  const int error = read_all(file.descriptor(), bytes_max + 1, text);
  if (error != 0) problem = "cannot read " + path + ": " + std::strerror(error);
  if (error == ETIME) problem = "cannot read " + path + ": nothing was written to it for a minute";
  if (text.size() > bytes_max) problem = path + " is larger than " + std::to_string(bytes_max) + " bytes";
  return text;
}

TextFile load_narrow_text(const std::string& path, std::size_t bytes_max, Pipes pipes) {
  TextFile file;
  file.text = read_text(path, bytes_max, pipes, file.problem);
  if (const std::string_view encoding = wide_encoding(file.text); !encoding.empty())
    file.problem = path + " is " + std::string(encoding) + " text; save it as UTF-8";
  return file;
}

}  // namespace

TextFile load_text_file(const std::string& path) { return load_text_file(path, kConfigFileBytesMax); }

TextFile load_text_file(const std::string& path, std::size_t bytes_max) {
  return load_narrow_text(path, bytes_max, Pipes::kRefuse);
}

TextFile load_typed_file(const std::string& path) {
  TextFile file = load_narrow_text(path == "-" ? "/dev/stdin" : path, kConfigFileBytesMax, Pipes::kRead);
  file.text = std::string(without_byte_order_mark(file.text));
  return file;
}

ConfigFile load_config_file(const std::string& path) {
  std::string problem;
  const std::string text = read_text(path, kConfigFileBytesMax, Pipes::kRefuse, problem);
  if (!problem.empty()) return {{}, problem};
  return parse_config_file(path, text);
}

ConfigFile parse_config_file(const std::string& path, std::string_view text) {
  ConfigFile file;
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
