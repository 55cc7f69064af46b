using System.Runtime.CompilerServices;
using GrainDb.Client;
using GrainDb.Client.Core.Members;
using GrainDb.Providers.Rows;
using GrainDb.Shared;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Keeps the stored members that a state's class lacks, so that a silo of an older release does not erase them. The
/// read decides whether there are any, and only then does a write cost more than one look-up.
/// </summary>
internal sealed class KeptMembers(StateFormat states)
{
    private static readonly byte[] None = [];

    /// <summary>
    /// The stored JSON if it has unknown members, by the very string that is its ETag. Orleans hands that string back,
    /// also where it makes a new <c>IGrainState</c> for each write, and it is collected with its activation.
    /// </summary>
    private readonly ConditionalWeakTable<string, byte[]> _byETag = [];

    /// <summary>Returns the ETag for a row that was read.</summary>
    public string NoteRead<T>(Row row) =>
        states.ContractOf<T>() is { } contract ? Note(row.Version, FindUnknown<T>(row.Value, contract)) : row.Version;

    /// <summary>Returns the ETag for a row that was written.</summary>
    /// <param name="version">The row's new version.</param>
    /// <param name="carried">The result of <see cref="CarryAsync"/>.</param>
    public string NoteWritten<T>(string version, Blob? carried) =>
        states.ContractOf<T>() is { } contract ? Note(version, FindUnknown<T>(carried, contract)) : version;

    /// <summary>Returns the value of a write with the unknown members of the row; null if that has none.</summary>
    /// <exception cref="NotSupportedException">It cannot tell where a member belongs.</exception>
    public async ValueTask<Blob?> CarryAsync<T>(RowWrite write, CancellationToken cancellationToken)
    {
        if (
            write.Expected is null or RowVersion.Absent or Outbox.MustRead
            || states.ContractOf<T>() is not { } contract
        )
            return null;

        // An activation that has moved here has brought its state without a read, and without those members.
        if (!_byETag.TryGetValue(write.Expected, out var stored))
        {
            var row = await states.Table.GetAsync(write.Key, cancellationToken);
            stored = FindUnknown<T>(row?.Version == write.Expected ? row.Value : default(Blob?), contract);
        }

        if (stored.Length == 0)
            return null;
        var written = Arrange<T>(write.Value!.Value.Bytes, ArrangedFor.Carrying);
        var carried = TransactionRecords.Is<T>()
            ? TransactionVersions.Carry(stored, written, states.ContractOf(typeof(T).GenericTypeArguments[0])!)
            : UnknownMembers.Carry(stored, written, contract);
        return new Blob(
            states.Own?.Arrange(carried, typeof(T), ArrangedFor.Storage) ?? carried,
            write.Value.Value.MediaType
        );
    }

    private string Note(string version, byte[] stored)
    {
        // The rows of one commit may share the string of their version.
        var etag = new string(version.AsSpan());
        _byETag.Add(etag, stored);
        return etag;
    }

    private byte[] FindUnknown<T>(Blob? value, MemberContract contract)
    {
        if (!StateFormat.IsState(value))
            return None;
        var json = value.Value.Bytes;
        if (JsonEncoding.FindMark(json.Span) is not null)
            json = JsonEncoding.ToUtf8(json.ToArray());
        json = Arrange<T>(json, ArrangedFor.Carrying);
        return UnknownMembers.MayBeIn(json, contract) ? json.ToArray() : None;
    }

    private ReadOnlyMemory<byte> Arrange<T>(ReadOnlyMemory<byte> json, ArrangedFor purpose) =>
        states.Own is { } own && SharedObjects.AreIn(json.Span) ? own.Arrange(json, typeof(T), purpose) : json;
}
