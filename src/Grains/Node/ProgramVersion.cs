using System.Reflection;

namespace GrainDb.Grains.Node;

/// <summary>The version that a node shows to operators.</summary>
internal static class ProgramVersion
{
    private const int CommitDigits = 8;

    /// <summary>The number, and the beginning of the commit if the build recorded it: <c>0.3.0+1a2b3c4d</c>.</summary>
    public static string Of(Assembly assembly) =>
        assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+') switch
        {
            [var number, { Length: >= CommitDigits } commit] => $"{number}+{commit[..CommitDigits]}",
            var parts => parts[0],
        };
}
