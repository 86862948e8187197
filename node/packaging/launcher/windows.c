// DistributedChat.exe: runs `distchat.exe open` from its own folder, and shows a failure in a dialog. Arguments replace `open`.
// It is a separate program because Windows opens a console window for distchat.exe, and a shortcut needs a fixed path.
#include <windows.h>
#include <shlwapi.h>
#include <strsafe.h>

// The longest path or command line.
#define LONGEST 32768

static int fail(const wchar_t *text) {
    MessageBoxW(NULL, text, L"DistributedChat could not open", MB_ICONERROR);
    return 1;
}

static int fail_with(DWORD error) {
    wchar_t text[1024] = L"Windows could not start distchat.exe.";
    FormatMessageW(FORMAT_MESSAGE_FROM_SYSTEM | FORMAT_MESSAGE_IGNORE_INSERTS, NULL, error, 0, text, ARRAYSIZE(text), NULL);
    return fail(text);
}

static int fail_as_logged(HANDLE log) {
    static char bytes[4096];
    static wchar_t text[sizeof bytes + 1];
    DWORD length = 0;
    SetFilePointer(log, 0, NULL, FILE_BEGIN);
    ReadFile(log, bytes, sizeof bytes, &length, NULL);
    MultiByteToWideChar(CP_UTF8, 0, bytes, length, text, ARRAYSIZE(text) - 1);
    return fail(length ? text : L"distchat.exe ended without giving a reason. Run \"distchat doctor\" in a terminal.");
}

// A file rather than a pipe, which the node in the background would keep open.
static HANDLE temporary_file(void) {
    wchar_t folder[MAX_PATH + 1] = L"", path[MAX_PATH];
    SECURITY_ATTRIBUTES inherited = {.nLength = sizeof inherited, .bInheritHandle = TRUE};
    if (!GetTempPathW(ARRAYSIZE(folder), folder) || !GetTempFileNameW(folder, L"dc", 0, path)) return INVALID_HANDLE_VALUE;
    return CreateFileW(path, GENERIC_READ | GENERIC_WRITE, 0, &inherited, CREATE_ALWAYS, FILE_FLAG_DELETE_ON_CLOSE, NULL);
}

int WINAPI wWinMain(HINSTANCE self, HINSTANCE previous, wchar_t *arguments, int show) {
    static wchar_t program[LONGEST], command[LONGEST];
    if (!GetModuleFileNameW(self, program, LONGEST)) return fail_with(GetLastError());
    *PathFindFileNameW(program) = 0;
    if (FAILED(StringCchCatW(program, LONGEST, L"distchat.exe")) ||
        FAILED(StringCchPrintfW(command, LONGEST, L"distchat %ls", *arguments ? arguments : L"open")))
        return fail_with(ERROR_FILENAME_EXCED_RANGE);
    // Explorer extracts only the file that was clicked in a zip.
    if (!PathFileExistsW(program))
        return fail(L"distchat.exe must be in the same folder as this program.\n\n"
                    L"Right-click the zip file, choose \"Extract All\", and start DistributedChat in the new folder. "
                    L"For an icon on the desktop, make a shortcut.");

    STARTUPINFOW streams = {.cb = sizeof streams, .dwFlags = STARTF_USESTDHANDLES, .hStdError = temporary_file()};
    PROCESS_INFORMATION child;
    if (!CreateProcessW(program, command, NULL, NULL, TRUE, CREATE_NO_WINDOW, NULL, NULL, &streams, &child))
        return fail_with(GetLastError());
    DWORD code = 1;
    WaitForSingleObject(child.hProcess, INFINITE);
    GetExitCodeProcess(child.hProcess, &code);
    return code ? fail_as_logged(streams.hStdError) : 0;
}
