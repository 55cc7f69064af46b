using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Interfaces.Leases;

/// <summary>
/// Ids of leases: 128 random bits as hex digits. Like that of a saga, the id of a lease in a further region begins with
/// that region and a colon.
/// </summary>
public static class LeaseId
{
    private const int Digits = 32;

    private static readonly SearchValues<char> Hex = SearchValues.Create("0123456789abcdef");

    /// <summary>Draws an id that nobody can guess.</summary>
    /// <param name="region">The region that it names; null for none.</param>
    public static string New(string? region) =>
        SagaId.In(region, RandomNumberGenerator.GetHexString(Digits, lowercase: true));

    /// <summary>Whether a text has the form of an id.</summary>
    public static bool IsValid([NotNullWhen(true)] string? id) =>
        SagaId.IsValid(id)
        && id.Length - (RegionOf(id)?.Length + 1 ?? 0) == Digits
        && !id.AsSpan(id.Length - Digits).ContainsAnyExcept(Hex);

    /// <summary>Returns why a text is no id; null if it is one.</summary>
    public static Failure? Check(string? id) =>
        IsValid(id)
            ? null
            : Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"the lease is no id that a grant returned: {Digits} hex digits, perhaps after a region and a colon"
            );

    /// <summary>Returns the region that an id names; null if it names none.</summary>
    public static string? RegionOf(string id) => SagaId.RegionOf(id);
}
