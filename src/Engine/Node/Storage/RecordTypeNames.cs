using GrainDb.Engine.Eventual;
using GrainDb.Engine.Records;

namespace GrainDb.Engine.Storage;

/// <summary>The names of the types of records. Strong and eventual replicas use the same numbers.</summary>
internal static class RecordTypeNames
{
    private static readonly Dictionary<byte, string> Strong = ConstantsOf(typeof(RangeRecordType));
    private static readonly Dictionary<byte, string> Eventual = ConstantsOf(typeof(EventualRecordType));

    /// <summary>Null if the replica or the type is unknown.</summary>
    public static string? Of(ReplicaManifest.Entry? replica, byte type) =>
        replica is null ? null : (replica.IsEventual ? Eventual : Strong).GetValueOrDefault(type);

    private static Dictionary<byte, string> ConstantsOf(Type types) =>
        types.GetFields().ToDictionary(constant => (byte)constant.GetRawConstantValue()!, constant => constant.Name);
}
