@rem Stands in for the `exec` of the npm scripts on Windows, where cmd.exe finds this file by that name.
@rem On Linux they need it: npm signals only its shell, and dash does not pass signals on.
@%*
