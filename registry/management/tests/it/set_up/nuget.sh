PLACEHOLDERS="s/PACKAGE/own/; s/VERSION/$VERSION/"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true DOTNET_NOLOGO=1 NuGetAudit=false
export DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK=true DOTNET_GENERATE_ASPNET_CERTIFICATE=false MSBUILDDISABLENODEREUSE=1
export DOTNET_NUGET_SIGNATURE_VERIFICATION=false

publish() {
    echo "<package><metadata><id>$2</id><version>$VERSION</version><authors>a</authors><description>d</description></metadata></package>" >"$2.nuspec"
    zip -q package.nupkg "$2.nuspec"
    upload -X PUT -F package=@package.nupkg "$1"
}

prepare() {
    mkdir -p ~/.nuget/NuGet
    source="<add key=\"nuget.org\" value=\"$PUBLIC/index.json\" allowInsecureConnections=\"true\"/>"
    echo "<configuration><packageSources>$source</packageSources></configuration>" >~/.nuget/NuGet/NuGet.Config
    framework=net$(dotnet --version | cut -d. -f1).0
    echo "<Project Sdk=\"Microsoft.NET.Sdk\"><PropertyGroup><TargetFramework>$framework</TargetFramework></PropertyGroup></Project>" >app.csproj
}

install_own() {
    set_up
    step Install
    test -d ~/.nuget/packages/own
}

install_public() {
    dotnet add package other
    test -d ~/.nuget/packages/other
}
