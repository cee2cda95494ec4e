package testproc

import _ "example.com/chat/internal/dev/testenv" // hides the settings of the developer
