#include "broker/runtime/bundled_openssl.h"
#include "broker/runtime/standard_streams.h"
#include "tools/cli/command_line.h"
#include "tools/cli/inspect.h"
#include "tools/cli/serve.h"

int main(int argument_count, char** arguments) {
  braid::broker::prepare_standard_streams();
  braid::broker::locate_bundled_openssl_files();
  const auto command = braid::broker::parse_command_line(argument_count, arguments);
  if (command.serve) return braid::broker::serve(*command.serve);
  if (command.inspect) return braid::broker::inspect(*command.inspect);
  if (command.convert) return braid::broker::convert(*command.convert);
  if (command.health) return braid::broker::health(*command.health);
  if (command.benchmark) return braid::broker::run_bench(*command.benchmark);
  if (command.compare) return braid::broker::run_compare(*command.compare);
  if (command.client) return command.client();
  return command.exit_code;
}
