namespace GrainDb.Engine.Records;

/// <summary>
/// How an idempotency key is remembered. The leader logs this beside the stamp, so that all replicas keep and forget
/// alike, whatever their own settings are.
/// <code>
/// u32 guarantee in milliseconds | u8 1 brief | u32 scope | u32 room
/// </code>
/// </summary>
/// <param name="Guarantee">How long the key is certainly remembered.</param>
/// <param name="IsBrief">Whether the client chose that time. Such keys get less room afterwards.</param>
/// <param name="Scope">See <see cref="Interfaces.Transactions.IdempotencyStamp.Scope"/>.</param>
/// <param name="RoomBytes">The room for guaranteed records from here on.</param>
internal readonly record struct IdempotencyTerms(TimeSpan Guarantee, bool IsBrief, uint Scope, long RoomBytes)
{
    public void Write(PayloadWriter output)
    {
        output.UInt32(checked((uint)Guarantee.TotalMilliseconds));
        output.Byte((byte)(IsBrief ? 1 : 0));
        output.UInt32(Scope);
        output.UInt32(checked((uint)RoomBytes));
    }

    public static IdempotencyTerms Read(PayloadReader input) =>
        new(TimeSpan.FromMilliseconds((long)input.UInt32()), input.Flags(1) == 1, input.UInt32(), input.UInt32());
}
