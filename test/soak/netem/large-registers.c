/**
 * Preloaded into a user-mode Linux, so that it runs on processors with AMX. Before Linux 6.13 it has
 * room only for the registers up to AVX-512, but the host accepts only a complete set of registers.
 * So the registers that are missing keep their current values.
 */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

long ptrace(int request, int pid, void *address, void *data) {
  static long (*original)(int, int, void *, void *);
  if (original == NULL) original = dlsym(RTLD_NEXT, "ptrace");
  if (request != PTRACE_SETREGSET || (long)address != NT_X86_XSTATE) {
    return original(request, pid, address, data);
  }

  /* The buffer is static, because the stacks of a kernel are small. */
  static char registers[32768];
  struct iovec all = {registers, sizeof registers};
  if (original(PTRACE_GETREGSET, pid, address, &all) != 0) return -1;

  const struct iovec *given = data;
  memcpy(registers, given->iov_base, given->iov_len);
  return original(PTRACE_SETREGSET, pid, address, &all);
}
