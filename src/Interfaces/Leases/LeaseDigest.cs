using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace GrainDb.Interfaces.Leases;

/// <summary>
/// The name of a lease for those who do not hold it: 32 hex digits, <c>@</c>, and the keyspace that has the lease. The
/// digits are its time to live and a hash of its id. Nobody can tell the id from them, and no digest is a valid id.
/// </summary>
public static class LeaseDigest
{
    private const string AfterName = "@system.leases";

    /// <summary>A version stores the length in one byte.</summary>
    private const int MaxLength = byte.MaxValue;

    private static readonly SearchValues<char> Hex = SearchValues.Create("0123456789abcdef");

    /// <summary>Whether a text has the form of a digest.</summary>
    public static bool IsValid([NotNullWhen(true)] string? digest) =>
        digest is { Length: > LeaseId.Digits and <= MaxLength }
        && !digest.AsSpan(0, LeaseId.Digits).ContainsAnyExcept(Hex)
        && digest.AsSpan(LeaseId.Digits).StartsWith(AfterName, StringComparison.Ordinal)
        && digest.AsSpan(LeaseId.Digits + AfterName.Length) is [] or ['.', _, ..]
        && !digest.AsSpan().ContainsAnyExceptInRange('!', '~');

    internal static string Of(string keyspace, string name) => $"{name}@{keyspace}";

    /// <summary>The parts of a valid digest.</summary>
    internal static (string Keyspace, string Name) Split(string digest) =>
        (digest[(LeaseId.Digits + 1)..], digest[..LeaseId.Digits]);
}
