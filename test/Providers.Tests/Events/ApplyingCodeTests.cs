using System.Reflection;
using System.Reflection.Emit;
using GrainDb.Providers.Views;

namespace GrainDb.Providers.Tests.Events;

public sealed class ApplyingCodeTests
{
    [Theory, InlineData("Apply"), InlineData("Helper"), InlineData("Override")]
    public void A_correction_of_the_code_that_applies_events_gives_another_hash(string method) =>
        Assert.NotEqual(HashOfRelease(corrected: null), HashOfRelease(method));

    [Fact]
    public void Other_code_does_not_count_although_it_moves_the_tokens() =>
        Assert.Equal(HashOfRelease(corrected: null), HashOfRelease("Unrelated"));

    [Fact]
    public void The_code_of_dotnet_does_not_count_although_the_events_are_strings() =>
        Assert.Equal(HashOfRelease(corrected: null), HashOfRelease(corrected: null, typeof(string)));

    /// <summary><c>Apply</c> calls a helper, a virtual method that a subclass overrides, and one of .NET.</summary>
    private static string HashOfRelease(string? corrected, Type? @event = null)
    {
        var module = AssemblyBuilder
            .DefineDynamicAssembly(new(NewName()), AssemblyBuilderAccess.Run)
            .DefineDynamicModule("Shop");
        var state = module.DefineType("Shop.State", TypeAttributes.Public);
        if (corrected == "Unrelated")
            Define(state, "Unrelated", "Unrelated");
        var ofDotNet = typeof(object).GetMethod(nameof(GetType))!;
        Define(state, "Apply", "Apply", Define(state, "Add", "Helper"), Define(state, "Round", "Base"), ofDotNet);
        var type = state.CreateType();
        var below = module.DefineType("Shop.Below", TypeAttributes.Public, type);
        Define(below, "Round", "Override");
        below.CreateType();
        return ApplyingCode.HashOf(grain: type, type, @event ?? typeof(object));

        MethodInfo Define(TypeBuilder owner, string name, string role, params MethodInfo[] calls)
        {
            var kind = name == "Round" ? MethodAttributes.Virtual : MethodAttributes.HideBySig;
            var method = owner.DefineMethod(name, MethodAttributes.Public | kind);
            var code = method.GetILGenerator();
            code.Emit(OpCodes.Ldstr, role);
            code.Emit(OpCodes.Ldc_I4, role == corrected ? 20 : 19);
            code.Emit(OpCodes.Pop);
            code.Emit(OpCodes.Pop);
            foreach (var called in calls)
            {
                code.Emit(OpCodes.Ldarg_0);
                code.Emit(OpCodes.Callvirt, called);
            }

            code.Emit(OpCodes.Ret);
            return method;
        }
    }
}
